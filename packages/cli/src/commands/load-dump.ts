import { formatBytes, formatCount, formatDuration, plural } from '@flotilla/base';
import type { CommandSpec } from '../command-spec.ts';
import { untilSignal } from '../moves/until-signal.ts';
import type { Output } from '../output.ts';
import { inputBytes, inputName, openInput } from '../stdin.ts';
import { bytesOfArgument, jsonField } from '../text/bytes.ts';
import { Progress } from '../text/progress.ts';
import { readLines } from '../transfer/line-reader.ts';
import { loadFailure, loadLines } from '../transfer/load.ts';

/** Bulk import and export. */

/** Long enough to survive an election or a store restart. */
const LOAD_TIMEOUT_MS = 30_000;

/** Maximum failures reported when a load aborts. Other writes in flight usually fail for the same reason. */
const REPORTED_FAILURES_MAX = 3;

/** Reports failed lines immediately if the load continues, or in line order at the end if it aborts. */
class Failures {
  readonly #output: Output;
  readonly #file: string;
  readonly #beforeReport: () => void;
  #kept: { readonly line: number; readonly message: string }[] = [];

  constructor(output: Output, file: string, beforeReport: () => void) {
    this.#output = output;
    this.#file = file;
    this.#beforeReport = beforeReport;
  }

  add(line: number, message: string, endsLoad: boolean): Promise<void> {
    if (endsLoad) this.#kept.push({ line, message });
    else this.#report(line, message);
    return this.#output.notesFlushed();
  }

  flush(): void {
    this.#kept.sort((left, right) => left.line - right.line);
    for (const { line, message } of this.#kept.slice(0, REPORTED_FAILURES_MAX)) this.#report(line, message);
    this.#kept = [];
  }

  #report(line: number, message: string): void {
    this.#beforeReport();
    const output = this.#output;
    const file = this.#file;
    if (output.json) output.note(JSON.stringify({ event: 'line-failed', file, line, message }));
    else output.note(`error: ${file}:${line}: ${message}`);
  }
}

const load: CommandSpec = {
  usage: 'load <file>',
  summary: 'import a JSON Lines file of {"key": …, "value": …} records; - is standard input',
  examples: ['load records.jsonl', 'load - --continue-on-error'],
  options: (command) => {
    command.option(
      '--continue-on-error',
      'skip bad lines; the load still stops if the cluster is unavailable or full',
    );
  },
  async run(context, args, options) {
    const { output, globals, io } = context;
    const file = args[0] as string;
    const name = inputName(file);
    const total = await inputBytes(file);
    const database = await context.database(globals.timeoutGiven ? globals.timeoutMs : LOAD_TIMEOUT_MS);
    const progress = new Progress(output, 'records');
    const continueOnError = options.continueOnError === true;
    const failures = new Failures(output, name, () => progress.clear());
    const summary = await untilSignal((signal) =>
      loadLines(readLines(openInput(file, io)), database, {
        continueOnError,
        signal,
        onFailure: (line, message, endsLoad) => failures.add(line, message, endsLoad),
        onProgress: (stored, endOffset) => progress.update(endOffset, total, stored),
      }),
    );
    failures.flush();
    progress.clear();
    const seconds = progress.elapsedMs / 1000;
    const { stored, failed, bytes, resumeLine } = summary;
    if (output.json) {
      const complete = resumeLine === undefined;
      await output.value({ event: 'loaded', stored, failed, bytes, seconds, complete, resumeLine });
    } else {
      const rate = `${formatCount(stored / Math.max(seconds, 0.001))}/s`;
      await output.line(
        `stored ${plural(stored, 'record')} (${formatBytes(bytes)}) in ${formatDuration(progress.elapsedMs)}, ${rate}` +
          (failed > 0 ? `; ${plural(failed, 'line')} failed` : ''),
      );
    }
    if (failed > 0 || resumeLine !== undefined) throw loadFailure(name, summary);
  },
};

const dump: CommandSpec = {
  usage: 'dump <prefix>',
  summary: 'export the records with a key prefix as JSON Lines, for use with load',
  examples: ['dump user: > users.jsonl', 'dump "" | gzip > everything.jsonl.gz'],
  options: (command) => {
    command.option('--hex', 'the prefix is hexadecimal');
  },
  async run(context, args, options) {
    const { output, globals } = context;
    const prefix = bytesOfArgument(args[0] ?? '', 'the prefix', options.hex === true);
    const database = await context.database(globals.timeoutGiven ? globals.timeoutMs : LOAD_TIMEOUT_MS);
    for await (const { key, value } of database.scan({ prefix }, globals.read)) {
      if (output.closed) break;
      await output.value({ ...jsonField('key', key), ...jsonField('value', value) });
    }
  },
};

export const transferCommands: readonly CommandSpec[] = [load, dump];
