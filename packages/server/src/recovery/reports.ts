import { createHash } from 'node:crypto';
import { UsageError } from '@flotilla/base';
import type { SurvivorReport } from '@flotilla/store';

/** Survivor reports as JSON Lines, for exchange between machines and for the journal of a recovery. */

const VERSION = 1;

function checksum(report: unknown): string {
  return createHash('sha256')
    .update(JSON.stringify([VERSION, report]))
    .digest('hex');
}

export function encodeReport(report: SurvivorReport): string {
  return JSON.stringify({ version: VERSION, report, sha256: checksum(report) });
}

/** Decodes one report per line. `source` names the text in errors. */
export function decodeReports(text: string, source: string): SurvivorReport[] {
  const reports = text.split('\n').flatMap((line, at) => {
    if (line.trim() === '') return [];
    const report = decodeReport(line);
    if (report !== undefined) return [report];
    throw new UsageError(
      `${source}:${at + 1}: this is not an intact report: create it again with flotilla recover DIR --report, using this version`,
    );
  });
  if (reports.length === 0)
    throw new UsageError(`${source} has no reports: create them with flotilla recover DIR --report`);
  return reports;
}

function decodeReport(line: string): SurvivorReport | undefined {
  try {
    const { report, sha256 } = JSON.parse(line);
    return report !== undefined && sha256 === checksum(report) ? report : undefined;
  } catch {
    return undefined;
  }
}
