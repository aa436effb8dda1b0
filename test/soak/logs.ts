import type { Deployment } from './deployment.ts';

/** Warnings that ordinary use must never cause. */
const FORBIDDEN_WARNINGS = /^data-directory-|^state-|clock/;

export interface LogSummary {
  readonly errors: readonly string[];
  /** Counts by event. */
  readonly warnings: ReadonlyMap<string, number>;
}

/** Stores log JSON. Any other line on standard error, such as a warning of Node.js or the gateway, is an error. */
export function summarizeLogs(deployment: Deployment): LogSummary {
  const errors: string[] = [];
  const warnings = new Map<string, number>();
  for (const { name, lines } of deployment.logs()) {
    for (const line of lines) {
      const { level, event } = line.startsWith('{') ? JSON.parse(line) : { level: 'error', event: '' };
      if (level === 'info') continue;
      if (level !== 'warn' || FORBIDDEN_WARNINGS.test(event)) errors.push(`${name}: ${line}`);
      else warnings.set(event, (warnings.get(event) ?? 0) + 1);
    }
  }
  return { errors, warnings };
}
