import { formatRoundedDuration } from '@flotilla/base';
import { BackupError } from '../backup-error.ts';
import { listFiles, parsePointId } from '../points/catalog.ts';
import { heartbeatOf } from '../points/heartbeat.ts';
import { backupsOf } from '../points/point-chain.ts';
import type { ArchiveStore } from '../ports.ts';
import { readSign, type SignOfLife } from './sign-file.ts';
import type { SuccessionState } from './state.ts';

/** Finds out from a destination whether a cluster serves (docs/internals/standby.md#succession-records). */

/** The default interval between points. Nothing shorter is assumed of an archiver that states no interval. */
const INTERVAL_MS = 10_000;
const UPLOAD_MS = 2_000;
const WATCH_MS_MAX = 300_000;
/** How far the clock of the other site may be behind. */
const SKEW_MS = 60_000;
const POLL_MS = 500;
/** The number of recent points that show their spacing. */
const POINTS = 10;

export interface Waiting {
  wallMs(): number;
  sleep(ms: number): Promise<void>;
  onWait?: ((ms: number) => void) | undefined;
}

export interface Activity {
  /** `silent` proves only that no archiver reaches both the cluster and the destination. */
  readonly kind: 'alive' | 'silent' | 'unproven';
  /** States the evidence, as a clause without advice. */
  readonly text: string;
  /** The cluster is silent, but its archiver has promised no signs of life. */
  readonly isEstimate?: boolean;
}

interface Points {
  /** Of the most recent points, newest first. */
  readonly times: readonly number[];
  readonly heartbeatMs: number | undefined;
}

interface Evidence extends Points {
  readonly sign: SignOfLife | undefined;
}

/** Returns the longest silence of an archiver that runs. `intervalMs` is 0 if it is unknown. */
function silenceMsMax(intervalMs: number): number {
  return 1.5 * (intervalMs || INTERVAL_MS) + UPLOAD_MS;
}

/** Returns the error of a sign that is stored but cannot be used. */
function readUsableSign(
  store: ArchiveStore,
  clusterId: string,
): Promise<SignOfLife | BackupError | undefined> {
  return readSign(store, clusterId).catch((error: unknown) => {
    if (error instanceof BackupError && error.reason !== 'storage') return error;
    throw error;
  });
}

/** A recent backup has few points, so the one before it also counts. */
async function readPoints(store: ArchiveStore, clusterId: string): Promise<Points> {
  const chains: Points[] = [];
  for (const { id } of (await backupsOf(store)).filter((backup) => backup.clusterId === clusterId)) {
    const files = await listFiles(store, id);
    const times = files.flatMap(({ name }) => parsePointId(name)?.time ?? []);
    if (times.length > 0) chains.push({ times, heartbeatMs: heartbeatOf(files) });
    if (times.length >= POINTS || chains.length === 2) break;
  }
  const times = [...new Set(chains.flatMap((chain) => chain.times))].sort((left, right) => right - left);
  return { times: times.slice(0, POINTS), heartbeatMs: chains[0]?.heartbeatMs };
}

/** Returns the heartbeat period, or else the median distance of the points. */
function spacingOf({ times, heartbeatMs }: Points): number {
  const gaps = times.slice(1).map((time, at) => (times[at] ?? time) - time);
  return (
    heartbeatMs ?? Math.max(INTERVAL_MS, gaps.sort((left, right) => left - right)[gaps.length >> 1] ?? 0)
  );
}

/** Watches one cluster. Each sign and each point leaves a trace, so only the first observation has to wait. */
export class ActivityWatch {
  readonly #store: ArchiveStore;
  readonly #clusterId: string;
  readonly #waiting: Waiting;
  #first: { readonly evidence: Evidence; readonly activity: Activity } | undefined;

  constructor(store: ArchiveStore, clusterId: string, waiting: Waiting) {
    this.#store = store;
    this.#clusterId = clusterId;
    this.#waiting = waiting;
  }

  /** Judges the time from the first call until now. Rejects with a `BackupError` if the destination cannot be read. */
  async observe(): Promise<Activity> {
    if (this.#first === undefined) {
      const sign = await readUsableSign(this.#store, this.#clusterId);
      if (sign instanceof BackupError)
        return { kind: 'unproven', text: `${this.#name} has an unusable sign of life (${sign.message})` };
      const evidence = { sign, ...(await readPoints(this.#store, this.#clusterId)) };
      this.#first = { evidence, activity: await this.#watch(evidence) };
    }
    const { evidence, activity } = this.#first;
    if (activity.kind === 'alive') return activity;
    return (await this.#newPoint(evidence)) ?? (await this.#newSign(evidence)) ?? activity;
  }

  #watch(evidence: Evidence): Promise<Activity> {
    const { sign, times } = evidence;
    // Later points show an archiver that was downgraded, or that cannot store its signs.
    return sign !== undefined && (times[0] ?? 0) <= sign.time + silenceMsMax(sign.intervalMs)
      ? this.#watchSigns(evidence, sign)
      : this.#watchPoints(evidence);
  }

  async #watchSigns(evidence: Evidence, { intervalMs }: SignOfLife): Promise<Activity> {
    const watchMs = Math.min(WATCH_MS_MAX, silenceMsMax(intervalMs));
    const text = `${this.#name} has given no sign of life for ${formatRoundedDuration(watchMs)}, although its archiver gives one every ${formatRoundedDuration(intervalMs)}`;
    return (await this.#poll(watchMs, POLL_MS, () => this.#newSign(evidence))) ?? { kind: 'silent', text };
  }

  async #watchPoints(evidence: Evidence): Promise<Activity> {
    const [last] = evidence.times;
    if (last === undefined) {
      const text = `${this.#name} has stored neither a sign of life nor a restore point, so this destination cannot show whether it serves`;
      const found = await this.#poll(silenceMsMax(0), POLL_MS, () => this.#newSign(evidence));
      return found ?? { kind: 'silent', text, isEstimate: true };
    }
    const spacingMs = spacingOf(evidence);
    const silenceMs = silenceMsMax(spacingMs);
    // The clocks may only shorten a long wait.
    const leftMs = last + silenceMs + SKEW_MS - this.#waiting.wallMs();
    const watchMs = Math.min(silenceMs, Math.max(silenceMsMax(INTERVAL_MS), leftMs));
    const basis = `the archiver of ${this.#name} gives no signs of life, as before version 0.8.0, so it is judged by the spacing of its restore points, taken as ${formatRoundedDuration(spacingMs)}`;
    if (watchMs > WATCH_MS_MAX) {
      // A primary with writes stores points long before its heartbeat.
      const waitMs = silenceMsMax(INTERVAL_MS);
      const text = `${basis}. The next can take another ${formatRoundedDuration(watchMs - waitMs)}`;
      return (
        (await this.#poll(waitMs, waitMs / 4, () => this.#newPoint(evidence))) ?? { kind: 'unproven', text }
      );
    }
    const limit = evidence.heartbeatMs === undefined ? ', but an idle cluster stores none either' : '';
    const text = `${basis}. It has stored none since ${new Date(last).toISOString()}${limit}`;
    // A listing of a long chain is slow, so there are few.
    const found = await this.#poll(watchMs, watchMs / 4, () => this.#newPoint(evidence));
    return found ?? { kind: 'silent', text, isEstimate: true };
  }

  /** The pauses double up to `pauseMsMax`. The caller makes the last check. */
  async #poll(
    watchMs: number,
    pauseMsMax: number,
    check: () => Promise<Activity | undefined>,
  ): Promise<Activity | undefined> {
    this.#waiting.onWait?.(watchMs);
    for (let [leftMs, pauseMs] = [watchMs, POLL_MS]; ; pauseMs = Math.min(pauseMsMax, 2 * pauseMs)) {
      await this.#waiting.sleep(Math.min(leftMs, pauseMs));
      leftMs -= pauseMs;
      const found = leftMs > 0 ? await check() : undefined;
      if (found !== undefined || leftMs <= 0) return found;
    }
  }

  async #newSign({ sign }: Evidence): Promise<Activity | undefined> {
    const current = await readSign(this.#store, this.#clusterId);
    if (current === undefined || current.tag === sign?.tag) return undefined;
    return { kind: 'alive', text: `${this.#name} has given a new sign of life, so it serves clients` };
  }

  async #newPoint({ times }: Evidence): Promise<Activity | undefined> {
    const [last = 0] = (await readPoints(this.#store, this.#clusterId)).times;
    if (last <= (times[0] ?? 0)) return undefined;
    return { kind: 'alive', text: `${this.#name} still stores restore points, so it may be serving clients` };
  }

  get #name(): string {
    return `cluster ${this.#clusterId}`;
  }
}

/** Waits until the cluster gives a sign, or has missed one. Rejects with a `BackupError` if the destination cannot be read. */
export function observeActivity(store: ArchiveStore, clusterId: string, waiting: Waiting): Promise<Activity> {
  return new ActivityWatch(store, clusterId, waiting).observe();
}

/** Whether the records prove that a cluster is closed. A forced undo may have left no record, so a later sign refutes them. */
export async function isProvenDemoted(
  store: ArchiveStore,
  clusterId: string,
  state: SuccessionState,
): Promise<boolean> {
  if (state.kind !== 'demoted') return false;
  const sign = await readUsableSign(store, clusterId);
  return !(sign instanceof BackupError) && (sign?.time ?? 0) <= state.demotion.point.time;
}
