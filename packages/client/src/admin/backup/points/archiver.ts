import { FlotillaError } from '@flotilla/base';
import { siteRoleOf } from '@flotilla/wire/internal/cluster-role';
import { samePrefixPlacements } from '@flotilla/wire/internal/prefix-placements';
import { fetchConfig } from '../../../calls/admin-call.ts';
import { sleep } from '../../../calls/timer.ts';
import {
  type ClientCore,
  type JournalPositions,
  type JournalSurvey,
  Journals,
  journalsContinue,
} from '../../../core/index.ts';
import { InvalidArgumentError, RefusedError } from '../../../errors.ts';
import type { CallOptions } from '../../../promise-operations.ts';
import { lacksAncestor } from '../ancestry.ts';
import { BackupError, isUnreachable } from '../backup-error.ts';
import { closePoints, readClusterAncestry, readStandbyTime } from '../cluster-ancestry.ts';
import type { BackupCluster } from '../create-backup.ts';
import { publishedOrigins } from '../origins.ts';
import { signerOf } from '../signature.ts';
import {
  afterJournalLoss,
  baseEnd,
  baseOf,
  chainsOf,
  currentOf,
  keepsJournals,
  nextStep,
  type Phase,
} from './archiver-phase.ts';
import { BaseBackup } from './base-backup.ts';
import { ChainChecker } from './chain-checker.ts';
import { checkStart } from './check-start.ts';
import type { FollowOptions } from './follow-options.ts';
import { answerOf, checkJournals, finished, readJournals } from './journal-calls.ts';
import { backupsOf, type ChainOptions, PointChain, type PointPolicies } from './point-chain.ts';
import { SignsOfLife } from './signs-of-life.ts';
import { waitingReason } from './waiting-reason.ts';

const EVERY_MS = 10_000;
const FULL_EVERY_MS = 86_400_000;
const HEARTBEAT_MS_MAX = 86_400_000;
const GAP_MS_MIN = 60_000;
const GAP_INTERVALS = 3;
/** Each attempt at a point delays writes, so the pause after a failed one doubles. */
const RETRY_MS_MIN = 100;
const RETRY_MS_MAX = 5_000;
/** So does the pause between full backups that fail, or whose journal is soon lost. */
const BASE_PAUSE_MS_MIN = 1_000;
const BASE_PAUSE_MS_MAX = 300_000;
/** How long points give way to the start of a full backup. */
const CUT_WAIT_MS = 1_000;
const STANDBY_POLL_MS = 1_000;
/** The other refusals and failures of the store can end while the archiver runs. */
const FINAL_REASONS: ReadonlySet<unknown> = new Set([
  'archiver-replaced',
  'already-followed',
  'wrong-key',
  'newer-format',
]);
const STORE_METHODS = ['write', 'read', 'directories', 'files', 'delete', 'deleteDirectory'] as const;

/**
 * Keeps a store up to date with a cluster (docs/internals/backups.md#chains-of-points). While a full backup runs, each point is appended to both its chain
 * and that of the previous backup. Every backup's directory is therefore complete by itself.
 */
export class Archiver {
  readonly #core: ClientCore;
  readonly #clusterOf: (signal: AbortSignal | undefined) => BackupCluster;
  readonly #options: FollowOptions;
  readonly #chainOptions: ChainOptions;
  readonly #everyMs: number;
  readonly #fullEveryMs: number;
  readonly #journals: Journals;
  readonly #checker: ChainChecker;
  /** Started once the destination has not been refused, so that a wrong one gets no file. */
  readonly #signs: SignsOfLife;
  #phase: Phase = { kind: 'starting' };
  /** The last chain that was given up because of its files or its key, and not because of the journals. */
  #endedChain: PointChain | undefined;
  #wasFollowed = true;
  /** Until the store has worked once, a call that it rejects is taken for a wrong setting and ends the archiver. */
  #hasStoreWorked = false;
  #isStoreListed = false;
  #keyChanges = 0;
  #waitingReason: string | undefined;
  #basePause = { untilMs: 0, nextMs: BASE_PAUSE_MS_MIN };
  #policies: PointPolicies & { readonly configNumber: number } = {
    configNumber: 0,
    auth: '',
    prefixPlacements: [],
  };
  /** When this archiver began its last stored point. */
  #lastPointMs = Number.NEGATIVE_INFINITY;
  #isEnded = false;
  /** Aborting it ends the current pause. */
  #pause: AbortController | undefined;

  constructor(
    core: ClientCore,
    clusterOf: (signal: AbortSignal | undefined) => BackupCluster,
    options: FollowOptions,
  ) {
    const { to: store, signKey, heartbeat, every = EVERY_MS, fullEvery = FULL_EVERY_MS } = options;
    if (STORE_METHODS.some((name) => typeof store?.[name] !== 'function'))
      throw new InvalidArgumentError(
        `"to" must be an ArchiveStore, with the methods ${STORE_METHODS.join(', ')}`,
      );
    if (!Number.isFinite(every) || every < 100 || every > 3_600_000)
      throw new InvalidArgumentError(
        `the interval between restore points must be from 100 ms to 1 hour, not ${every} ms`,
      );
    if (!Number.isFinite(fullEvery) || fullEvery < 1_000)
      throw new InvalidArgumentError(
        `the interval between full backups must be at least 1 s, not ${fullEvery} ms`,
      );
    if (
      heartbeat !== undefined &&
      (!Number.isFinite(heartbeat) || heartbeat < every || heartbeat > HEARTBEAT_MS_MAX)
    )
      throw new InvalidArgumentError(
        `the heartbeat period must be from the interval between restore points (${every} ms) to 24 hours, not ${heartbeat} ms`,
      );
    const sign = signKey === undefined ? undefined : signerOf(signKey);
    this.#core = core;
    this.#clusterOf = clusterOf;
    this.#options = options;
    this.#chainOptions = {
      store,
      sign,
      gapMs: Math.max(GAP_MS_MIN, GAP_INTERVALS * every),
      heartbeatMs: heartbeat && Math.ceil(every * Math.round(heartbeat / every)),
    };
    this.#everyMs = every;
    this.#fullEveryMs = fullEvery;
    this.#journals = new Journals(core);
    this.#signs = new SignsOfLife(core, options);
    this.#checker = new ChainChecker({
      nowMs: () => this.#nowMs,
      pauseMsMin: every / 2,
      onProblem: () => this.#pause?.abort(),
    });
  }

  /** Resolves when the signal has fired. */
  async run(): Promise<void> {
    const { signal } = this.#options;
    const end = (): void => {
      this.#isEnded = true;
      this.#journals.interrupt();
      baseOf(this.#phase)?.abort();
      this.#pause?.abort();
    };
    const removeListener = this.#core.onClosed(end);
    signal?.addEventListener('abort', end);
    try {
      if (signal?.aborted !== true) await this.#loop();
    } catch (error) {
      if (signal?.aborted === true) return;
      // Nothing would read the journals that this archiver has started.
      if (!this.#wasFollowed && !this.#hasStoreWorked) await finished(this.#journals.stop());
      throw error;
    } finally {
      end();
      this.#journals.close();
      removeListener();
      signal?.removeEventListener('abort', end);
      await Promise.all([this.#signs.stop(), baseOf(this.#phase)?.discard()]);
    }
  }

  async #loop(): Promise<never> {
    for (let retryMs = RETRY_MS_MIN; ;) {
      let dueMs = this.#nowMs + this.#everyMs;
      try {
        await this.#step();
        retryMs = RETRY_MS_MIN;
        if (baseOf(this.#phase)?.outcome !== undefined) dueMs = 0;
        if (this.#waitingReason !== undefined) dueMs = this.#nowMs + STANDBY_POLL_MS;
      } catch (error) {
        if (!this.#canRetry(error)) throw error;
        this.#signs.start();
        if (error.details.reason === 'journal-lost') this.#abandon(error.message);
        else if (error instanceof BackupError && isUnreachable(error))
          this.#options.onEvent?.({
            event: 'retrying',
            message: `waiting for the destination: ${error.message}`,
          });
        // A single failed attempt is normal under load.
        else if (retryMs > RETRY_MS_MIN)
          this.#options.onEvent?.({ event: 'retrying', message: error.message });
        dueMs = this.#nowMs + retryMs;
        retryMs = Math.min(RETRY_MS_MAX, 2 * this.#everyMs, 2 * retryMs);
      }
      await this.#pauseFor(dueMs - this.#nowMs);
    }
  }

  #canRetry(error: unknown): error is FlotillaError {
    if (!(error instanceof FlotillaError) || this.#isEnded) return false;
    if (FINAL_REASONS.has(error.details.reason)) return false;
    if (error instanceof BackupError) return this.#hasStoreWorked || isUnreachable(error);
    return error instanceof RefusedError || error.retry !== 'never';
  }

  async #step(): Promise<void> {
    // A wrong destination or key must not go unnoticed while the archiver waits for the cluster.
    if (!this.#isStoreListed) await backupsOf(this.#options.to);
    this.#isStoreListed = true;
    await this.#checkKey();
    // Reading the role at every step would keep the controller awake.
    const mayBeStandby =
      this.#phase.kind === 'starting' || waitingReason(this.#core.routes.config) !== undefined;
    if (mayBeStandby && (await this.#pauseIfStandby())) return;
    if (this.#phase.kind === 'starting') await this.#resume();
    this.#signs.start();
    await this.#settleBase();
    const continues = ({ shards }: JournalSurvey): boolean =>
      this.#chains.every(({ positions }) => journalsContinue(positions, shards));
    let survey = await answerOf(this.#journals.survey(this.#current?.currentAt));
    // A deposed leader may have answered, so only a linearizable report ends a chain.
    if (!continues(survey)) {
      if (await this.#pauseIfStandby()) return;
      await this.#checkRecorded();
      survey = await answerOf(this.#journals.open());
    }
    if (!continues(survey))
      this.#abandon('the journal has ended: it outgrew its limit or was stopped, or writes were lost');
    this.#checkChain();
    const policies = await this.#policiesAt(survey);
    const step = nextStep(this.#phase, {
      isCurrent: !this.#isHeartbeatDue && this.#chains.every((chain) => chain.matches(survey, policies)),
      isPausing: this.#nowMs < this.#basePause.untilMs,
      dueTime: survey.time - this.#fullEveryMs,
    });
    switch (step.kind) {
      case 'wait':
        return;
      case 'note-unchanged':
        return this.#noteUnchanged(survey);
      case 'point':
        return this.#takePoint();
      case 'full-backup':
        await this.#startBase(step.current, step.why);
        if (this.#chains.length > 0) await this.#takePoint();
    }
  }

  /** After a change of the encryption key, every existing backup needs a successor, even one that is still running. */
  async #checkKey(): Promise<void> {
    const changes = (await this.#options.to.keyChanges?.()) ?? 0;
    if (changes === this.#keyChanges) return;
    this.#keyChanges = changes;
    for (const each of [...this.#chains, baseOf(this.#phase)]) if (each !== undefined) each.hasOldKey = true;
  }

  /** Returns whether the cluster is a standby or has the data of a drill. Its data is then replaced, so the archiver starts again after its promotion. */
  async #pauseIfStandby(): Promise<boolean> {
    const message = waitingReason(await fetchConfig(this.#core, this.#callOptions));
    const isNew = message !== this.#waitingReason;
    this.#waitingReason = message;
    if (message === undefined || !isNew) return message !== undefined;
    await baseOf(this.#phase)?.discard();
    this.#phase = { kind: 'starting' };
    this.#endedChain = undefined;
    this.#options.onEvent?.({ event: 'retrying', message, isStandby: true });
    return true;
  }

  async #resume(): Promise<void> {
    const { to, signKey, onEvent } = this.#options;
    const before = await answerOf(this.#journals.survey());
    const standbyAt = await readStandbyTime(this.#core, this.#callOptions);
    const cluster = { clusterId: this.#core.clusterId, standbyAt };
    await checkStart(to, cluster, before, () => answerOf(this.#journals.survey()));
    this.#wasFollowed &&= before.archivedAt > 0 || before.shards.some(({ isOpen }) => isOpen);
    // The files are listed afterwards, when an earlier archiver can no longer acknowledge any.
    const opened = await answerOf(this.#journals.open());
    const ancestry = await readClusterAncestry(this.#core, opened.archivedAt, this.#callOptions);
    const chain = await PointChain.resume(this.#chainOptions, cluster, ancestry, signKey);
    const current =
      typeof chain === 'string' || journalsContinue(chain.positions, opened.shards)
        ? chain
        : 'the journal does not continue the last restore point';
    if (typeof current !== 'string' && current.problem !== undefined) {
      this.#endedChain = current;
      this.#phase = { kind: 'following', current: current.problem };
      return;
    }
    if (typeof current !== 'string') await current.checkWritable();
    this.#phase = { kind: 'following', current };
    if (typeof current === 'string') return;
    current.currentAt = Math.max(current.currentAt, before.archivedAt);
    this.#hasStoreWorked = true;
    if (!current.hasOldKey) onEvent?.({ event: 'resumed', id: current.backupId });
  }

  /** On disks from before the backup, new journals can start at the very positions of its chain. */
  async #checkRecorded(): Promise<void> {
    const chain = this.#current;
    if (chain === undefined) return;
    const ancestry = await readClusterAncestry(this.#core, 0, this.#callOptions);
    if (lacksAncestor(ancestry, { id: chain.backupId, time: chain.backupTime }))
      this.#abandon(`the cluster has no record of backup ${chain.backupId}, and may have lost its writes`);
  }

  #checkChain(): void {
    const phase = this.#phase;
    if (phase.kind === 'starting' || typeof phase.current === 'string') return;
    const problem = this.#checker.poll(phase.current);
    if (problem === undefined) return;
    this.#endedChain = phase.current;
    this.#phase = { ...phase, current: problem };
  }

  /** Records the time of the current chain's last point. The journals stay while another chain still needs them. */
  async #acknowledge(point: JournalSurvey, isInAllChains = true): Promise<void> {
    const isNeeded = !isInAllChains || keepsJournals(this.#phase, this.#endedChain?.positions, point);
    const shards = isNeeded ? point.shards.map((each) => ({ ...each, position: 0 })) : point.shards;
    await finished(this.#journals.acknowledge({ ...point, shards }, this.#current?.currentAt ?? 0));
  }

  /** Proposes an entry only if an acknowledgement is missing, so that an idle cluster stays quiesced. */
  async #noteUnchanged(survey: JournalSurvey): Promise<void> {
    // An idle cluster has no point whose failure would show that the store is gone.
    if (this.#checker.storageError !== undefined) throw this.#checker.storageError;
    for (const chain of this.#chains) chain.currentAt = survey.time;
    if (
      this.#journals.acknowledgedAt < (this.#current?.lastTime ?? 0) ||
      survey.shards.some(({ floor, position }) => floor < position)
    )
      await this.#acknowledge(survey);
  }

  async #takePoint(): Promise<void> {
    const journals = this.#journals;
    const startMs = this.#nowMs;
    const confirmed = await answerOf(journals.point());
    // A new leader's log time may be slightly earlier. The point gets the same time in both chains.
    const time = Math.max(confirmed.time, ...this.#chains.map(({ lastTime }) => lastTime + 1));
    const origins = await publishedOrigins(this.#core, confirmed.shards.length, this.#callOptions);
    const point = { ...confirmed, time, origins };
    const earlierRules = this.#policies.prefixPlacements;
    const policies = await this.#policiesAt(point);
    // A rule may be newer than the point, which would then lack the boundaries that a target needs to set it.
    if (!samePrefixPlacements(earlierRules, policies.prefixPlacements)) return this.#takePoint();
    for (const chain of this.#chains) {
      // The next step starts a new backup.
      if (!journalsContinue(chain.positions, point.shards)) return;
      const stored = await chain.append(
        point,
        policies,
        readJournals(journals, chain.positions, point.shards),
      );
      if (chain === this.#current) this.#options.onEvent?.({ event: 'point', ...stored });
      await this.#acknowledge(point, chain === this.#chains.at(-1));
    }
    this.#lastPointMs = startMs;
  }

  /** Asks the controller only after its config has changed, because a read would wake it. */
  async #policiesAt({ configNumber }: JournalSurvey): Promise<PointPolicies> {
    if (configNumber > this.#policies.configNumber) {
      const cluster = this.#clusterOf(this.#options.signal);
      const [auth = '', prefixPlacements] = await Promise.all([
        cluster.authPolicy(),
        cluster.prefixPlacements(),
      ]);
      this.#policies = { configNumber, auth, prefixPlacements };
    }
    return this.#policies;
  }

  async #startBase(current: PointChain | string, why: string): Promise<void> {
    const hasChain = typeof current !== 'string';
    const from = hasChain ? current.positions : await this.#restartJournals();
    this.#options.onEvent?.({ event: 'full-backup', message: `taking a full backup, because ${why}` });
    const base = new BaseBackup(this.#clusterOf, this.#options);
    this.#phase = { kind: 'cutting', current, base, from };
    void base.ended.then(() => this.#pause?.abort());
    void base.started.then(() => this.#pause?.abort());
    await (hasChain ? this.#pauseFor(CUT_WAIT_MS) : base.started);
    this.#hasStoreWorked ||= base.hasWritten;
    await this.#settleBase();
  }

  /** Closes the earlier chains, and returns where the next starts: if possible at the last point, so that a standby has no gap. */
  async #restartJournals(): Promise<JournalPositions> {
    const { shards, archivedAt } = await answerOf(this.#journals.open());
    const ended = this.#endedChain;
    if (ended === undefined || !journalsContinue(ended.positions, shards)) {
      await closePoints(this.#core, archivedAt, this.#callOptions);
      return shards;
    }
    // After this check the last point counts as part of the cluster's history, even if it was never acknowledged.
    await checkJournals(this.#journals, ended.positions, shards);
    await closePoints(this.#core, Math.max(archivedAt, ended.lastTime), this.#callOptions);
    return ended.positions;
  }

  /** Starts the chain of a backup that has its instant, switches to it once the backup is complete, or gives it up. */
  async #settleBase(): Promise<void> {
    const time = baseOf(this.#phase)?.time;
    if (this.#phase.kind === 'cutting' && time !== undefined) {
      const { current, base, from } = this.#phase;
      const next = new PointChain(this.#chainOptions, base.id, time, from);
      next.hasOldKey = base.hasOldKey;
      this.#phase = { kind: 'copying', current, base, next };
    }
    const end = baseEnd(this.#phase);
    if (end === undefined) return;
    if (end.kind === 'failed') {
      const { error } = end;
      if (!this.#canRetry(error)) throw error;
      this.#options.onEvent?.({ event: 'retrying', message: `the full backup failed: ${error.message}` });
      await baseOf(this.#phase)?.discard();
    } else this.#options.onEvent?.({ event: 'created', ...end.info });
    this.#phase = end.phase;
    if (end.kind !== 'complete') this.#delayBase();
  }

  #abandon(why: string): void {
    this.#endedChain = undefined;
    this.#phase = afterJournalLoss(this.#phase, why);
    if (this.#phase.kind === 'following') this.#delayBase();
  }

  #delayBase(): void {
    const { untilMs, nextMs } = this.#basePause;
    const pauseMs = this.#nowMs > untilMs + BASE_PAUSE_MS_MAX ? BASE_PAUSE_MS_MIN : nextMs;
    this.#basePause = { untilMs: this.#nowMs + pauseMs, nextMs: Math.min(BASE_PAUSE_MS_MAX, 2 * pauseMs) };
  }

  /** A heartbeat takes place at the step that is nearest to the end of its period. That of a demoted cluster would pass for a sign of life. */
  get #isHeartbeatDue(): boolean {
    if (siteRoleOf(this.#core.routes.config) === 'demoted') return false;
    const { heartbeatMs } = this.#chainOptions;
    return heartbeatMs !== undefined && this.#nowMs + this.#everyMs / 2 >= this.#lastPointMs + heartbeatMs;
  }

  get #current(): PointChain | undefined {
    return currentOf(this.#phase);
  }

  get #chains(): PointChain[] {
    return chainsOf(this.#phase);
  }

  get #callOptions(): CallOptions {
    const { signal } = this.#options;
    return signal === undefined ? {} : { signal };
  }

  get #nowMs(): number {
    return this.#core.ports.clock.monoMs();
  }

  /** Ends early when a backup starts or ends, a check fails, or the archiver ends. */
  async #pauseFor(ms: number): Promise<void> {
    if (this.#isEnded) return;
    this.#pause = new AbortController();
    await sleep(this.#core, Math.max(0, ms), this.#pause.signal);
  }
}
