import { checkOptions, UsageError } from '@flotilla/base';
import { machinePrefix, recordOf } from '@flotilla/host';
import { type DataDirectory, unusedBackupPath, writeBackup } from '@flotilla/server/internal/library-files';
import type { AssembledNode } from '../assemble.ts';
import { GROUP } from '../core/context.ts';
import { RaftError } from '../core/errors.ts';
import type { MachineRecord } from '../core/formats.ts';
import { storedRecord } from '../core/state/machine.ts';
import { backupRules } from '../option-rules.ts';
import type { BackupOptions, BackupSummary } from '../recovery/api.ts';
import { withFileRemedy } from './errors.ts';
import { reporterOf } from './progress.ts';
import { commitState, pageOf, pagesOf, positionOf } from './stored-state.ts';

/** Writes the backups of a running node. It writes one at a time, which leaves a snapshot of the storage for Raft. */
export class Backups {
  readonly #node: AssembledNode['node'];
  readonly #exportState: AssembledNode['exportState'];
  readonly #directory: DataDirectory;
  readonly #stopped = Promise.withResolvers<void>();
  #running: Promise<BackupSummary> | undefined;

  constructor({ node, exportState }: AssembledNode, directory: DataDirectory) {
    this.#node = node;
    this.#exportState = exportState;
    this.#directory = directory;
  }

  async write(file: string, options: BackupOptions = {}): Promise<BackupSummary> {
    if (typeof file !== 'string' || file === '') throw new UsageError('backup needs the path of a new file');
    checkOptions('backup', options, backupRules);
    if (this.#running !== undefined) throw busy('writes another backup');
    this.#running = this.#write(file, options);
    try {
      return await this.#running;
    } catch (error) {
      throw withFileRemedy(error);
    } finally {
      this.#running = undefined;
    }
  }

  /** Called after the node has stopped. Resolves once no temporary file is left. */
  async stop(): Promise<void> {
    this.#stopped.resolve();
    await this.#running?.catch(() => {});
  }

  async #write(file: string, options: BackupOptions): Promise<BackupSummary> {
    const { logStore, stateStore } = this.#directory;
    const report = reporterOf(options);
    const createdAtMs = Date.now();
    const path = unusedBackupPath(file);
    await this.#node.read(() => {}, { timeoutMs: options.timeoutMs, signal: options.signal });
    this.#checkOpen();
    const header = { clusterId: this.#node.status().clusterId ?? '', createdAtMs };
    const write = async (
      record: MachineRecord | undefined,
      pages: Iterable<Uint8Array>,
    ): Promise<BackupSummary> => {
      const size = await writeBackup(path, header, pages, (bytes) => {
        report({ phase: 'copying', bytes, totalBytes: undefined });
        this.#checkOpen();
      });
      return { ...header, ...positionOf(record), bytes: size };
    };
    // The stored form of an object in memory has commands, which the code that restores it may apply differently.
    const exported = this.#exportState();
    if (exported !== undefined) return write(exported.record, exported.rows.map(pageOf));
    // A snapshot shows only what is durable. The commit may never complete if the node stops.
    await Promise.race([commitState(stateStore), this.#stopped.promise]);
    this.#checkOpen();
    const view = stateStore.snapshot();
    if (view === undefined) throw busy('sends its state to other nodes');
    try {
      const prefix = machinePrefix(GROUP, recordOf(logStore, GROUP).generation);
      return await write(storedRecord(view, prefix), pagesOf(view, prefix));
    } finally {
      view.close();
    }
  }

  #checkOpen(): void {
    if (this.#node.status().role === 'closed')
      throw new RaftError('FLOTILLA_CLOSED', 'the node has closed, and wrote no backup: use another node');
  }
}

function busy(activity: string): RaftError {
  return new RaftError('FLOTILLA_OVERLOADED', `this node ${activity}: try again later, or use another node`);
}
