import {
  binaryText,
  concatBytes,
  EMPTY_BYTES,
  formatBytes,
  formatCount,
  formatDuration,
  plural,
} from '@flotilla/base';
import { queuePrefixOf } from '@flotilla/client/internal/queue-keys';
import { withClientRecords } from '../../data/transfer/client-records.ts';
import { type DumpMarks, SOURCE_FIELD } from '../../data/transfer/dump-marks.ts';
import { Failures, isRereadable } from '../../data/transfer/failures.ts';
import { ignoring } from '../../data/transfer/fields.ts';
import { withPrefix } from '../../data/transfer/key-prefix.ts';
import { withImportLeases, withWholeValues } from '../../data/transfer/large-values.ts';
import { type LoadSummary, type LoadTarget, loadEntries, loadFailure } from '../../data/transfer/load.ts';
import { inputOptions, type LoadOptions, loadFlags } from '../../data/transfer/load-flags.ts';
import { LoadPlan, planFailure } from '../../data/transfer/load-plan.ts';
import { checkReceipts } from '../../data/transfer/receipt-check.ts';
import { withoutRepeatedKeys } from '../../data/transfer/repeated-keys.ts';
import type { Entries } from '../../data/transfer/source.ts';
import { withWholeDumps } from '../../data/transfer/whole-dumps.ts';
import { defineCommand } from '../../framework/command-spec.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { inputBytes, inputName, openInput } from '../../framework/stdin.ts';
import { bytesOfArgument } from '../../framework/text/bytes.ts';
import { Progress } from '../../framework/text/progress.ts';
import { continueVersions } from '../restore/continue-versions.ts';

/** Long enough to survive an election or a store restart. */
const LOAD_TIMEOUT_MS = 30_000;

const RECEIPT_ADVICE = 'To change no existing key, load under an unused --prefix';

const NOTHING_DONE = {
  stored: 0,
  existing: 0,
  expired: 0,
  locks: 0,
  queueRecords: 0,
  bytes: 0,
  resumeLine: 1,
};

/** The target of the pass that checks a file. It stores nothing, and collects the sources and the queues. */
class FileCheck implements LoadTarget {
  readonly queues = new Map<string, Uint8Array>();
  readonly sources: DumpMarks[] = [];

  async note(source: DumpMarks): Promise<void> {
    this.sources.push(source);
  }

  async put(key: Uint8Array): Promise<void> {
    const queue = queuePrefixOf(key);
    if (queue !== undefined) this.queues.set(binaryText(queue), queue);
  }
}

/** Adds the refusals that depend on more than one record. */
function withChecks(entries: Entries, { allowRepeats, allowPartial }: LoadOptions): Entries {
  const unique = allowRepeats ? entries : withoutRepeatedKeys(entries);
  return allowPartial ? unique : withWholeValues(unique);
}

/** As in `restore --prefix`, only a load that resets no key skips the queues without being told to. */
function queueRule({ queues, skipQueues, ifAbsent }: LoadOptions): 'copy' | 'skip' | 'refuse' {
  if (queues) return 'copy';
  return skipQueues || ifAbsent ? 'skip' : 'refuse';
}

function summaryText(summary: LoadSummary, elapsedMs: number, plan: LoadPlan | undefined): string {
  const { stored, bytes, existing, expired, locks, queueRecords, failed } = summary;
  const rate = `${formatCount(stored / Math.max(elapsedMs / 1000, 0.001))}/s`;
  return [
    plan?.text(summary) ??
      `stored ${plural(stored, 'record')} (${formatBytes(bytes)}) in ${formatDuration(elapsedMs)}, ${rate}`,
    ...(existing > 0 ? [`skipped ${plural(existing, 'existing key')}`] : []),
    ...(expired > 0 ? [`skipped ${plural(expired, 'expired record')}`] : []),
    ...(locks > 0 ? [`skipped ${plural(locks, 'lock')}`] : []),
    ...(queueRecords > 0 ? [`skipped ${plural(queueRecords, 'record')} of queues`] : []),
    ...(failed > 0 ? [`${plural(failed, 'line')} failed`] : []),
  ].join('; ');
}

export const loadCommand = defineCommand({
  usage: 'load <file>',
  summary: 'import JSON, CSV, TSV or a database export; - is standard input',
  examples: ['load records.jsonl', 'load users.csv.gz --key-field id --prefix user:'],
  input: [
    'JSON Lines or a JSON array   {"key": "a", "value": "1", "ttl": "7d"}',
    'CSV or TSV with a header     key,value,expiresAt',
    'With --format: exports of PostgreSQL, MySQL, Redis, DynamoDB, etcd and Consul',
    'Optional fields: ttl (30s, 7d), expiresAt (2030-01-31T12:00:00Z) and ifAbsent.',
    'keyHex and valueHex hold bytes. The file may be gzip-compressed.',
  ],
  flags: loadFlags,
  async run(context, args, options) {
    const { output, globals, io } = context;
    const file = args[0];
    const name = inputName(file);
    const input = inputOptions(file, options);
    const prefix =
      options.prefix === undefined ? undefined : bytesOfArgument(options.prefix, 'the prefix', options.hex);
    const total = await inputBytes(file);
    // Loaded lazily, to keep the parsers out of other commands.
    const { readEntries } = await import('../../data/transfer/formats.ts');
    const { LoadedPartitions } = await import('./loaded-partitions.ts');
    const database = await context.database(globals.timeoutGiven ? globals.timeoutMs : LOAD_TIMEOUT_MS);
    const { continueOnError } = options;
    const plan = options.plan ? new LoadPlan(database) : undefined;
    const startedAt = performance.now();

    const prepare = async (
      { dumpOf, sourceCluster: source }: DumpMarks,
      signal: AbortSignal,
    ): Promise<void> => {
      if (dumpOf !== undefined && !options.keepRequestIds) {
        const from = Uint8Array.fromHex(dumpOf.prefixHex);
        const to = concatBytes(prefix ?? EMPTY_BYTES, from);
        await checkReceipts(
          database,
          { ...dumpOf, from, to, replaces: !options.ifAbsent, advice: RECEIPT_ADVICE },
          signal,
        );
      }
      // Under a prefix, the keys have other names than those whose versions anyone knows.
      if (source !== undefined && !prefix?.length)
        await continueVersions(database, source, `add ${ignoring([SOURCE_FIELD], input)}`, {
          plan: plan !== undefined,
          signal,
        });
    };
    const pass = async (
      target: LoadTarget,
      isChecked: boolean,
      signal: AbortSignal,
    ): Promise<LoadSummary> => {
      const progress = new Progress(output, target instanceof FileCheck ? 'records checked' : 'records');
      const failures = new Failures(output, name, () => progress.clear());
      let bytesRead = 0;
      async function* chunks(): AsyncGenerator<Uint8Array> {
        for await (const chunk of openInput(file, io)) {
          bytesRead += chunk.length;
          yield chunk;
        }
      }
      const all = readEntries(chunks(), input);
      const read = isChecked || options.allowPartial ? all : withWholeDumps(all);
      const entries = withClientRecords(
        prefix === undefined ? read : withPrefix(read, prefix),
        queueRule(options),
      );
      const partitions = new LoadedPartitions(
        database,
        target,
        plan === undefined && !(target instanceof FileCheck),
      );
      const summary = await loadEntries(isChecked ? entries : withChecks(entries, options), partitions, {
        continueOnError,
        ifAbsent: options.ifAbsent,
        signal,
        onFailure: (line, message, endsLoad) => failures.add(line, message, endsLoad),
        onSource: isChecked
          ? undefined
          : (source) => (target instanceof FileCheck ? target.note(source) : prepare(source, signal)),
        onProgress: (stored) => progress.update(bytesRead, total, stored),
      });
      progress.clear();
      failures.flush();
      if (summary.resumeLine === undefined) await partitions.finish(output);
      return summary;
    };
    const summary = await untilSignal(async (signal): Promise<LoadSummary> => {
      const checksFirst = isRereadable(file, total) && plan === undefined && !continueOnError;
      const found = new FileCheck();
      const check = checksFirst ? await pass(found, false, signal) : undefined;
      if (check?.resumeLine !== undefined) return { ...check, ...NOTHING_DONE };
      for (const source of found.sources) await prepare(source, signal);
      if (plan !== undefined || !options.queues)
        return pass(plan ?? withImportLeases(database), checksFirst, signal);
      const { GuardedQueues } = await import('./guarded-queues.ts');
      const target = new GuardedQueues(database, withImportLeases(database), signal);
      await target.begin([...found.queues.values()]);
      const loaded = await pass(target, checksFirst, signal);
      if (loaded.resumeLine === undefined) await target.end();
      return loaded;
    });
    const elapsedMs = performance.now() - startedAt;
    const { stored, failed, existing, expired, locks, queueRecords, bytes, resumeLine } = summary;
    if (resumeLine === undefined && stored + failed + existing + expired + locks + queueRecords === 0)
      output.warn('there are no records', name);
    if (output.json) {
      const complete = resumeLine === undefined;
      await output.value({
        event: 'loaded',
        stored,
        failed,
        existing,
        expired,
        locks,
        queueRecords,
        bytes,
        seconds: elapsedMs / 1000,
        complete,
        resumeLine,
        ...(plan && { plan: true, overwritten: plan.overwritten }),
      });
    } else {
      await output.line(summaryText(summary, elapsedMs, plan));
      if (queueRecords > 0 && !options.skipQueues)
        output.note(
          'note: queues are skipped, because their completed jobs would run again. To load them, add --queues',
        );
    }
    if (failed > 0 || resumeLine !== undefined)
      throw plan === undefined ? loadFailure(name, summary) : planFailure(name, summary);
  },
});
