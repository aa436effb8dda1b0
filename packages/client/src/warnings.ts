import { escapeControls } from '@flotilla/base';

/** Bounds the memory of warnings, because their texts may come from user data. */
const WARNINGS_MAX = 100;
const warned = new Map<string, Set<string>>();

export function warn(code: string, message: string): void {
  process.emitWarning(escapeControls(message), { type: 'FlotillaWarning', code });
}

/** Writes to standard error, so that `--no-warnings` cannot hide the message. */
export function printError(code: string, message: string): void {
  console.error(`[${code}] ${escapeControls(message)}`);
}

/** Emits a process warning, unless the same one has been emitted before. */
export function warnOnce(code: string, message: string): void {
  const messages = warned.get(code) ?? new Set();
  if (messages.has(message) || messages.size >= WARNINGS_MAX) return;
  warned.set(code, messages.add(message));
  warn(code, message);
}
