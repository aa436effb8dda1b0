import { formatBytes, formatCount, formatDuration, plural, quote } from '@flotilla/base';
import type { InputOptions } from '../../data/transfer/formats.ts';
import { IncompleteValues, withImportLeases } from '../../data/transfer/large-values.ts';
import { type LoadSummary, loadEntries, loadFailure } from '../../data/transfer/load.ts';
import { LoadPlan, planFailure } from '../../data/transfer/load-plan.ts';
import { withQueueWarning } from '../../data/transfer/queue-warning.ts';
import { IGNORED_FIELD } from '../../data/transfer/record.ts';
import { timeZoneOf } from '../../data/transfer/time-zone.ts';
import { defineCommand } from '../../framework/command-spec.ts';
import { CommandFailure } from '../../framework/failure.ts';
import type { Flags, OptionsOf } from '../../framework/flags.ts';
import type { Output } from '../../framework/output.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { inputBytes, inputName, openInput } from '../../framework/stdin.ts';
import { bytesOfArgument } from '../../framework/text/bytes.ts';
import { Progress } from '../../framework/text/progress.ts';

const FORMATS = ['json', 'jsonl', 'map', 'csv', 'tsv', 'etcd', 'consul'] as const;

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

/** Bounds the warnings about a file whose records all have different fields. */
const WARNINGS_MAX = 20;

/** Returns a function that prints each distinct warning once. */
function warnOnce(output: Output, file: string, beforeReport: () => void): (message: string) => void {
  const seen = new Set<string>();
  return (warning) => {
    if (seen.has(warning)) return;
    const isExcess = seen.size >= WARNINGS_MAX && warning.startsWith(IGNORED_FIELD);
    const message = isExcess ? 'further ignored fields are not shown' : warning;
    if (seen.has(message)) return;
    seen.add(message);
    beforeReport();
    output.warn(message, file);
  };
}

function encodingOf(label: string): string {
  try {
    return new TextDecoder(label).encoding;
  } catch {
    throw new CommandFailure(
      `--encoding: ${quote(label)} is unknown: use a name like windows-1252 or shift_jis`,
    );
  }
}

function inputOptions(fileName: string, options: LoadOptions, warn: InputOptions['warn']): InputOptions {
  const { encoding, keyField, valueField, ignoreFields, keySeparator, prefix, timeZone } = options;
  if (options.hex && prefix === undefined)
    throw new CommandFailure('--hex needs --prefix: in a file, use the fields keyHex and valueHex');
  const { format } = options;
  const isWholeRecord = options.wholeRecord;
  if (isWholeRecord && valueField !== undefined)
    throw new CommandFailure('--whole-record and --value-field both select the value: use one of them');
  if ((format === 'map' || format === 'consul') && (keyField ?? valueField) !== undefined)
    throw new CommandFailure(
      `--format ${format} has no fields to select: omit --key-field and --value-field`,
    );
  if (isWholeRecord && (format === 'map' || format === 'consul' || format === 'etcd'))
    throw new CommandFailure(`--whole-record does not apply to --format ${format}: omit one of them`);
  return {
    fileName,
    format: format === 'tsv' ? 'csv' : format,
    quotes: options.quotes,
    escapes: options.escapes,
    keySeparator,
    prefix: prefix === undefined ? undefined : bytesOfArgument(prefix, 'the prefix', options.hex),
    timeZone,
    isWholeRecord,
    mayLackValue: keyField !== undefined && valueField === undefined,
    encoding,
    keyField: keyField ?? 'key',
    valueField: valueField ?? 'value',
    ignoredFields: ignoreFields?.split(',').map((name) => name.trim()) ?? [],
    warn,
  };
}

function summaryText(summary: LoadSummary, elapsedMs: number, plan: LoadPlan | undefined): string {
  const { stored, bytes, existing, expired, failed } = summary;
  const rate = `${formatCount(stored / Math.max(elapsedMs / 1000, 0.001))}/s`;
  return [
    plan?.text(summary) ??
      `stored ${plural(stored, 'record')} (${formatBytes(bytes)}) in ${formatDuration(elapsedMs)}, ${rate}`,
    ...(existing > 0 ? [`skipped ${plural(existing, 'existing key')}`] : []),
    ...(expired > 0 ? [`skipped ${plural(expired, 'expired record')}`] : []),
    ...(failed > 0 ? [`${plural(failed, 'line')} failed`] : []),
  ].join('; ');
}

const loadFlags = {
  prefix: ['--prefix <prefix>', 'put this before every key'],
  hex: ['--hex', 'the prefix is hexadecimal'],
  ifAbsent: ['--if-absent', 'skip the records whose keys exist'],
  plan: ['--plan', 'dry run; check the file, and count the keys that it would overwrite'],
  continueOnError: [
    '--continue-on-error',
    'skip bad lines; the load still stops if the cluster is unavailable or full',
  ],
  format: ['--format <name>', 'override the detected format', { choices: FORMATS }],
  quotes: [
    '--quotes <style>',
    'whether quotes enclose the cells of a table, or are data',
    { choices: ['csv', 'literal'] },
  ],
  escapes: [
    '--escapes <style>',
    'whether cells have the escapes of COPY and mysql --batch',
    { choices: ['backslash', 'literal'] },
  ],
  timeZone: [
    '--time-zone <zone>',
    'zone of an expiresAt without one, like UTC or Europe/Paris',
    { parse: timeZoneOf },
  ],
  encoding: [
    '--encoding <name>',
    'encoding of text without a byte order mark, such as windows-1252',
    { parse: encodingOf },
  ],
  keyField: ['--key-field <name>', 'field or column that holds the key (default: key)'],
  keySeparator: ['--key-separator <text>', 'join the parts of a key that is a JSON array with this'],
  valueField: ['--value-field <name>', 'field or column that holds the value (default: value)'],
  wholeRecord: [
    '--whole-record',
    'store all fields as a JSON value (default with --key-field and no value column)',
  ],
  ignoreFields: [
    '--ignore-fields <names>',
    'comma-separated fields to ignore without a warning, such as ttl',
  ],
} as const satisfies Flags;
type LoadOptions = OptionsOf<typeof loadFlags>;

export const loadCommand = defineCommand({
  usage: 'load <file>',
  summary: 'import JSON, CSV, TSV, etcd or Consul records; - is standard input',
  examples: ['load records.jsonl', 'load users.csv.gz --key-field id --prefix user:'],
  input: [
    'JSON Lines or a JSON array   {"key": "a", "value": "1", "ttl": "7d"}',
    'A JSON map                   {"a": "1", "b": "2"}',
    'CSV or TSV with a header     key,value,expiresAt',
    'The output of etcdctl get -w json, or of consul kv export',
    'Optional fields: ttl (ms, or with a unit), expiresAt (2030-01-31T12:00:00Z)',
    'and ifAbsent. keyHex and valueHex hold bytes. The file may be gzip-compressed.',
  ],
  flags: loadFlags,
  async run(context, args, options) {
    const { output, globals, io } = context;
    const file = args[0];
    const name = inputName(file);
    const input = inputOptions(
      file,
      options,
      warnOnce(output, name, () => progress.clear()),
    );
    const total = await inputBytes(file);
    // Loaded lazily, to keep the parsers out of other commands.
    const { readEntries } = await import('../../data/transfer/formats.ts');
    const database = await context.database(globals.timeoutGiven ? globals.timeoutMs : LOAD_TIMEOUT_MS);
    const progress = new Progress(output, 'records');
    const { continueOnError } = options;
    const plan = options.plan ? new LoadPlan(database) : undefined;
    const failures = new Failures(output, name, () => progress.clear());
    const incomplete = new IncompleteValues();
    const target = withQueueWarning(plan ?? withImportLeases(database, incomplete), (text) =>
      input.warn(text),
    );
    let bytesRead = 0;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for await (const chunk of openInput(file, io)) {
        bytesRead += chunk.length;
        yield chunk;
      }
    }
    const summary = await untilSignal((signal) =>
      loadEntries(readEntries(chunks(), input), target, {
        continueOnError,
        ifAbsent: options.ifAbsent,
        signal,
        onFailure: (line, message, endsLoad) => failures.add(line, message, endsLoad),
        onProgress: (stored) => progress.update(bytesRead, total, stored),
      }),
    );
    failures.flush();
    progress.clear();
    if (
      summary.resumeLine === undefined &&
      summary.stored + summary.failed + summary.existing + summary.expired === 0
    )
      input.warn('there are no records');
    const missing = summary.resumeLine === undefined ? incomplete.describe() : undefined;
    if (missing !== undefined)
      input.warn(`the input lacks ${missing}. Reads fail until the rest of the adapter's prefix is loaded`);
    const seconds = progress.elapsedMs / 1000;
    const { stored, failed, existing, expired, bytes, resumeLine } = summary;
    if (output.json) {
      const complete = resumeLine === undefined;
      await output.value({
        event: 'loaded',
        stored,
        failed,
        existing,
        expired,
        bytes,
        seconds,
        complete,
        resumeLine,
        ...(plan && { plan: true, overwritten: plan.overwritten }),
      });
    } else {
      await output.line(summaryText(summary, progress.elapsedMs, plan));
    }
    if (failed > 0 || resumeLine !== undefined)
      throw plan === undefined ? loadFailure(name, summary) : planFailure(name, summary);
  },
});
