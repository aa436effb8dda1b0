import type { StoreLocation } from '@flotilla/base';
import { knownStores } from '@flotilla/base/internal/store-choice';
import type { ClusterConfig, MembersResult } from '@flotilla/wire';
import { adminCall } from '../../calls/admin-call.ts';
import type { ClientCore } from '../../core/index.ts';
import { InvalidArgumentError } from '../../errors.ts';
import { checkOptions, type OptionRules } from '../../options/check.ts';
import { adminCallRules, adminPlanRules } from '../../options/rules.ts';
import type { CallOptions } from '../../promise-operations.ts';
import { type DrainTarget, drainTargets, targetStores, unplannedNotes } from './drain-targets.ts';
import { groupName, idsOf, type ScaleStatus } from './goal.ts';
import { ambiguityNotes, checkRemainingNodes, resolveNames } from './names.ts';

/** The options of `drain`. The timeout applies to each of its requests. */
export interface DrainOptions extends CallOptions {
  /** Dry run: returns the replacements and changes nothing. */
  readonly plan?: boolean;
  /** The stores or nodes that the caller drains next, and that this drain therefore avoids. Their voters may move too. */
  readonly together?: readonly string[] | undefined;
}

const drainRules: OptionRules<DrainOptions> = {
  ...adminPlanRules,
  options: { ...adminPlanRules.options, together: 'value' },
};

interface Prepared {
  readonly locations: readonly StoreLocation[];
  readonly stores: readonly string[];
  readonly targets: readonly DrainTarget[];
  readonly notes: readonly string[];
}

type Observe = (call: CallOptions) => Promise<readonly [ClusterConfig, ScaleStatus]>;

/** Drains stores and nodes. It first sets the voters of the groups for which the controller could choose an unsafe store. */
export class Drains {
  readonly #core: ClientCore;
  readonly #observe: Observe;

  constructor(core: ClientCore, observe: Observe) {
    this.#core = core;
    this.#observe = observe;
  }

  async start(name: string, options: DrainOptions): Promise<MembersResult> {
    checkOptions('admin.drain', options, drainRules);
    const { plan, together = [], ...call } = options;
    const { locations, stores, targets, notes } = await this.#prepare([name].concat(together), call);
    const own = resolveNames([name], locations);
    const drain = (store: string, isDryRun: boolean): Promise<MembersResult> =>
      adminCall(
        this.#core,
        'drain',
        { requestId: this.#core.requestId(), plan: isDryRun, store, together: stores },
        call,
      );
    if (plan === true && own.length > 1)
      return described(await adminCall(this.#core, 'planDrain', { stores }, call), targets, notes, true);
    // A refusal must come before the first store is marked.
    if (stores.length > 1 && targets.length === 0) await adminCall(this.#core, 'planDrain', { stores }, call);
    if (plan !== true && targets.length > 0) {
      for (const store of stores) await drain(store, true);
      await this.#setTargets(targets, false, call);
    }
    const results: MembersResult[] = [];
    for (const store of own) results.push(await drain(store, plan === true));
    return described(merged(results), targets, notes, plan === true);
  }

  async preview(names: readonly string[], call: CallOptions): Promise<MembersResult> {
    const { stores, targets, notes } = await this.#prepare(names, call);
    return described(await adminCall(this.#core, 'planDrain', { stores }, call), targets, notes, true);
  }

  async undo(name: string, call: CallOptions): Promise<MembersResult> {
    const core = this.#core;
    checkOptions('admin.undrain', call, adminCallRules);
    checkNames([name]);
    const [config, status] = await this.#observe(call);
    const locations = knownStores(config, status.stores);
    const stores = resolveNames([name], locations);
    const results: MembersResult[] = [];
    for (const store of stores)
      results.push(await adminCall(core, 'undrain', { requestId: core.requestId(), store }, call));
    const draining = idsOf(config.stores.filter((store) => store.draining));
    const cancelled = new Set<number>();
    for (const group of [config.controller, ...config.groups]) {
      const leaving = idsOf(group.replicas).filter((store) => draining.includes(store));
      // A group that must still leave another store keeps its target.
      const stays = leaving.length > 0 && leaving.every((store) => stores.includes(store));
      if (!stays || targetStores(config, group) === undefined) continue;
      await adminCall(core, 'cancelReplace', { requestId: core.requestId(), gid: group.gid }, call);
      cancelled.add(group.gid);
    }
    const result = described(merged(results), [], ambiguityNotes([name], locations), false);
    return { ...result, replicas: result.replicas.filter(({ gid }) => !cancelled.has(gid)) };
  }

  /** Chooses the targets and has the cluster check them, so that a refusal comes before the first change. */
  async #prepare(names: readonly string[], call: CallOptions): Promise<Prepared> {
    checkNames(names);
    const [config, status] = await this.#observe(call);
    const locations = knownStores(config, status.stores);
    const stores = resolveNames(names, locations);
    checkRemainingNodes(names, config, locations);
    const targets = drainTargets(config, status, stores);
    await this.#setTargets(targets, true, call);
    const notes = [
      ...ambiguityNotes([...new Set(names)], locations),
      ...unplannedNotes(config, locations, stores, targets),
    ];
    return { locations, stores, targets, notes };
  }

  async #setTargets(targets: readonly DrainTarget[], plan: boolean, call: CallOptions): Promise<void> {
    for (const { gid, stores } of targets)
      await adminCall(
        this.#core,
        'setReplicas',
        { requestId: this.#core.requestId(), plan, gid, stores },
        call,
      );
  }
}

function checkNames(names: unknown): void {
  if (!Array.isArray(names) || names.some((name) => typeof name !== 'string'))
    throw new InvalidArgumentError(
      "name each store or node by a string: use drain('s4') or planDrain(['s4', 's5'])",
    );
}

function merged(results: readonly MembersResult[]): MembersResult {
  return {
    configNumber: Math.max(...results.map(({ configNumber }) => configNumber)),
    changed: results.some(({ changed }) => changed),
    message: results.map(({ message }) => message).join('\n'),
    replicas: results.flatMap(({ replicas }) => replicas),
  };
}

/** Adds the chosen replacements. The controller omits those that have finished, and in a dry run describes its own choice. */
function described(
  result: MembersResult,
  targets: readonly DrainTarget[],
  notes: readonly string[],
  isDryRun: boolean,
): MembersResult {
  const others = result.replicas.filter(({ gid }) => !targets.some((target) => target.gid === gid));
  const replicas = [...targets.flatMap(({ replacements }) => replacements), ...others];
  const lines =
    isDryRun && targets.length > 0
      ? replicas.map(({ gid, from, to }) => `${groupName(gid)} goes from ${from} to ${to}`)
      : [result.message];
  return { ...result, replicas, message: [...lines, ...notes.map((note) => `note: ${note}`)].join('\n') };
}
