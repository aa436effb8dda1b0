import { formatDuration, plural, quote, utf8Decode } from '@flotilla/base';
import {
  checkIndexable,
  checkSameIndex,
  declaredModel,
  keyFields,
  type Model,
  newRecord,
  recordKey,
  storedModel,
} from '@flotilla/client/internal/collections';
import { CommandFailure } from '../../framework/failure.ts';
import { untilSignal } from '../../framework/signals/until-signal.ts';
import { inputBytes, inputName, openInput } from '../../framework/stdin.ts';
import { bytesOfText } from '../../framework/text/bytes.ts';
import { LoggedProgress } from '../../framework/text/logged-progress.ts';
import { Failures, isRereadable } from '../transfer/failures.ts';
import { shown } from '../transfer/fields.ts';
import { type InputOptions, readEntries } from '../transfer/formats.ts';
import { KEY_EXISTS, type LoadSummary, type LoadTarget, loadEntries, loadFailure } from '../transfer/load.ts';
import { checkSizes } from '../transfer/record.ts';
import { withoutRepeatedKeys } from '../transfer/repeated-keys.ts';
import { isTableFormat } from '../transfer/table/dialects.ts';
import { Batches } from './batches.ts';
import { Columns } from './columns.ts';
import { type CollectionOptions, pairOf } from './flags.ts';
import { existingModel, type Request } from './request.ts';

/** `collection import`. It only adds records, so it can be repeated. */

const REPEAT_ADVICE = 'remove a row, or choose --key and --partition so that they identify each one';

function fieldsOf(list: string): string[] {
  return list.split(',').map((field) => field.trim());
}

function indexesOf({ index = [], unique = [] }: CollectionOptions): object {
  const all = [...index, ...unique].map((text, at) => {
    const [name, fields] = pairOf(text, '--index byStatus=status,updatedAt');
    return [name, { fields: fieldsOf(fields), unique: at >= index.length }] as const;
  });
  if (new Map(all).size < all.length) throw new CommandFailure('two indexes have the same name: rename one');
  return Object.fromEntries(all);
}

/** The first record creates a new collection. The options must agree with an existing one. */
async function targetModel(request: Request, name: string): Promise<{ model: Model; isNew: boolean }> {
  const { scope, options } = request;
  const { key, partition } = options;
  if (key === undefined)
    return { model: await existingModel(request, name, ', or add --key to create it'), isNew: false };
  const shape = { key: fieldsOf(key), ...(partition !== undefined && { partition }) };
  const declared = declaredModel(scope, name, { ...shape, indexes: indexesOf(options) });
  const model = await storedModel(scope, name, {});
  if (model === undefined) return { model: declared, isNew: true };
  if (model.partition !== partition || String(model.key) !== String(declared.key))
    throw new CommandFailure(
      `${quote(name)} exists with --key ${model.key} and ${model.partition === undefined ? 'no partitions' : `--partition ${model.partition}`}: omit these options, or choose another name`,
    );
  for (const index of declared.indexes) {
    const stored = model.indexes.find((each) => each.name === index.name);
    if (stored === undefined)
      throw new CommandFailure(
        `${quote(name)} exists without the index ${quote(index.name)}: omit the option, and add the index with buildIndexes()`,
      );
    checkSameIndex(model, index, stored);
  }
  return { model, isNew: false };
}

function inputOf(file: string, options: CollectionOptions, model: Model, columns: Columns): InputOptions {
  let isTable = false;
  const checkFormat: InputOptions['checkFormat'] = (format) => {
    isTable = isTableFormat(format);
    if (!isTable && (options.columns ?? options.null) !== undefined)
      throw new CommandFailure(
        '--columns and --null apply only to a table: omit them, or choose another --format',
      );
  };
  if (options.format !== undefined) checkFormat(options.format);
  return {
    fileName: file,
    format: options.format,
    checkFormat,
    encoding: options.encoding,
    columns: options.columns,
    nullText: options.null,
    keyFields: keyFields(model).map((field) => columns.columnOf(field)),
    valueField: '',
    isWholeRecord: true,
    ignoredFields: options.ignoreFields ?? [],
    allowsPartial: options.allowPartial,
    columnAdvice: 'check --key and --partition, or give the columns their names with --rename',
    rowOf(members) {
      const text = columns.recordOf(members, isTable);
      const record = newRecord(model, text);
      checkIndexable(model, record);
      const [key, value] = [bytesOfText(recordKey(record.address), 'the key'), bytesOfText(text, 'the row')];
      checkSizes(key, value);
      return { key, value };
    },
  };
}

/** Counts the rows that an earlier run has stored. */
class Importer implements LoadTarget {
  equal = 0;
  readonly #model: Model;
  readonly #batches: Batches;
  readonly #ifAbsent: boolean;

  constructor(model: Model, ifAbsent: boolean) {
    this.#model = model;
    this.#batches = new Batches(model);
    this.#ifAbsent = ifAbsent;
  }

  async put(key: Uint8Array, value: Uint8Array): Promise<void> {
    const result = await this.#batches.add(newRecord(this.#model, utf8Decode(value)));
    if (result instanceof Error) throw result;
    if (result === 'equal') this.equal++;
    if (result !== 'different') return;
    if (this.#ifAbsent) throw KEY_EXISTS;
    throw new CommandFailure(
      `${shown(utf8Decode(key))} exists with other values: add --if-absent to keep such records`,
    );
  }
}

/** A misspelt name would leave a column unconverted, or an index without values. */
function checkNames({ context, args }: Request, columns: Columns, model: Model, isNew: boolean): void {
  const unseen = columns.unseen(model.indexes.flatMap(({ fields }) => fields));
  const [name] = [...columns.unusedNames(), ...(isNew ? unseen : [])];
  if (name !== undefined)
    throw new CommandFailure(`no row has the column ${shown(name)}: correct its name in the options`);
  for (const field of new Set(unseen))
    context.output.warn(`no row has the indexed field ${shown(field)}, so it counts as null`, args[1]);
}

export async function importFile(request: Request): Promise<void> {
  const { context, options } = request;
  const { output, io } = context;
  const [name, file] = request.args as [string, string];
  const total = await inputBytes(file);
  const { model, isNew } = await targetModel(request, name);
  const columns = new Columns(options, [
    ...keyFields(model),
    ...model.indexes.flatMap(({ fields }) => fields),
  ]);
  const input = inputOf(file, options, model, columns);
  const importer = new Importer(model, options.ifAbsent);
  const { continueOnError, ifAbsent } = options;
  const startedAt = performance.now();

  const pass = async (target: LoadTarget, signal: AbortSignal): Promise<LoadSummary> => {
    const progress = new LoggedProgress(output, target === importer ? 'importing' : 'checking', 'rows');
    const failures = new Failures(output, inputName(file), () => progress.clear());
    let bytesRead = 0;
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for await (const chunk of openInput(file, io)) {
        bytesRead += chunk.length;
        yield chunk;
      }
    }
    const summary = await loadEntries(
      withoutRepeatedKeys(readEntries(chunks(), input), REPEAT_ADVICE),
      target,
      {
        continueOnError,
        ifAbsent,
        signal,
        onFailure: (line, message, endsLoad) => failures.add(line, message, endsLoad),
        onProgress: (stored) => progress.update(bytesRead, total, stored),
      },
    );
    progress.clear();
    failures.flush();
    return summary;
  };
  const checksFirst = isRereadable(file, total) && !continueOnError;
  const summary = await untilSignal(async (signal) => {
    if (checksFirst) {
      const check = await pass({ put: async () => {} }, signal);
      if (check.resumeLine !== undefined)
        throw loadFailure(inputName(file), { ...check, stored: 0, resumeLine: 1 });
      if (check.stored > 0) checkNames(request, columns, model, isNew);
    }
    return await pass(importer, signal);
  });

  const { stored, existing, failed, resumeLine } = summary;
  const { equal } = importer;
  const elapsedMs = performance.now() - startedAt;
  const complete = resumeLine === undefined;
  if (complete && stored + existing + failed === 0) output.warn('there are no rows', inputName(file));
  if (output.json) {
    const counts = { added: stored - equal, equal, existing, failed };
    await output.value({ event: 'imported', ...counts, seconds: elapsedMs / 1000, complete, resumeLine });
  } else {
    const parts = [
      `added ${plural(stored - equal, 'record')} in ${formatDuration(elapsedMs)}`,
      equal > 0 && `skipped ${plural(equal, 'equal record')}`,
      existing > 0 && `kept ${plural(existing, 'other record')}`,
      failed > 0 && `${plural(failed, 'line')} failed`,
    ];
    await output.line(parts.filter(Boolean).join('; '));
    if (stored > equal)
      await output.line(
        'call buildIndexes() in the application, which checks the records before it queries them',
      );
  }
  if (failed > 0 || !complete) throw loadFailure(inputName(file), summary);
  if (!checksFirst && stored > 0) checkNames(request, columns, model, isNew);
}
