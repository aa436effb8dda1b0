import { checkOptions, isCount, parseStoreId, UsageError } from '@flotilla/base';
import { checkPath, isLoopback, isWildcard } from '@flotilla/server/texts';
import { parseAddress, realTimers } from '@flotilla/transport';
import type { NodeOptions } from './api.ts';
import { MEMBERS_MAX } from './core/limits.ts';
import type { AnyMachine } from './core/node-core.ts';
import type { Versioning } from './core/state/program.ts';
import { tlsRules } from './option-rules.ts';

const ELECTION_MS = { min: 600, max: 60_000 };
const IMMEDIATE_WAIT_MS = 500;

export function checkRuntime(versions: Readonly<Record<string, string | undefined>>): void {
  const other = ['bun', 'deno'].find((name) => name in versions);
  // Earlier releases of Node.js 26 have security faults in TLS servers.
  const [major = 0, minor = 0] = (versions.node ?? '').split('.').map(Number);
  if (other === undefined && (major > 26 || (major === 26 && minor >= 15))) return;
  const found = other ?? `Node.js ${versions.node}`;
  throw new UsageError(`flotilla/raft needs Node.js 26.15 or later, but this is ${found}`);
}

/** Rejects if the global `setImmediate` does not call back, because the storage would wait for it for ever. */
export function checkTimers(): Promise<void> {
  const advice = 'use real timers while a node is open, or testRaft from flotilla/testkit';
  return new Promise((resolve, reject) => {
    const refuse = (): void => reject(new UsageError(`a node cannot run under fake timers: ${advice}`));
    // Immediates run in order, so a stalled event loop does not fail this check.
    const timer = realTimers.setTimeout(() => realTimers.setImmediate(refuse), IMMEDIATE_WAIT_MS);
    setImmediate(() => {
      realTimers.clearTimeout(timer);
      resolve();
    });
  });
}

/** Throws `UsageError` for invalid options. Returns the ID, and the address to listen on. */
export function checkNodeOptions(options: NodeOptions & AnyMachine): {
  id: string;
  listen: string | undefined;
} {
  if (typeof options?.dataDir !== 'string' || options.dataDir === '')
    throw new UsageError('dataDir is missing: name a directory for this node');
  checkPath(options.dataDir, (path) => path);
  checkMachine(options);
  checkReplayOptions(options as Versioning);
  checkTypes(options);
  const { peers } = options;
  if (peers !== undefined && options.id === undefined)
    throw new UsageError('id is missing: say which of the peers this node is');
  const id = parseStoreId(options.id ?? 'node');
  if (peers !== undefined) checkPeers(id, peers);
  const listen = options.listen ?? peers?.[id];
  if (listen === undefined) return { id, listen };
  const { host } = parseAddress(listen);
  if (peers === undefined && isWildcard(host))
    throw new UsageError(`other nodes cannot dial ${listen}: give this node's address in peers`);
  checkExposure(listen, options);
  return { id, listen };
}

export function checkExposure(listen: string, { tls, insecure }: NodeOptions): void {
  if (!isLoopback(parseAddress(listen).host) && tls === undefined && insecure !== true) {
    throw new UsageError(
      `anyone who reaches ${listen} could read and change the state: set tls, or set insecure on a trusted network`,
    );
  }
}

function checkTypes(options: NodeOptions): void {
  const types = {
    id: 'string',
    join: 'boolean',
    log: 'function',
    onApplied: 'function',
    onLeader: 'function',
  } as const;
  for (const [name, type] of Object.entries(types)) {
    const found = typeof options[name as keyof typeof types];
    if (found !== type && found !== 'undefined') throw new UsageError(`${name} must be a ${type}`);
  }
  const { electionMs = ELECTION_MS.min, tls } = options;
  if (!Number.isInteger(electionMs) || electionMs < ELECTION_MS.min || electionMs > ELECTION_MS.max)
    throw new UsageError(`electionMs must be a whole number from ${ELECTION_MS.min} to ${ELECTION_MS.max}`);
  if (tls !== undefined) checkTls(tls);
}

export function checkTls(tls: NodeOptions['tls']): void {
  for (const name of ['ca', 'cert', 'key'] as const) {
    if (typeof tls?.[name] !== 'string')
      throw new UsageError(`tls.${name} must be a PEM text: read its file with the encoding utf8`);
  }
  checkOptions('tls', tls ?? {}, tlsRules);
}

function checkMachine(machine: AnyMachine): void {
  const { apply, initial, snapshot, restore, applyVersion, validate } = machine as unknown as Readonly<
    Record<string, unknown>
  >;
  if (typeof apply !== 'function') throw new UsageError('apply is missing: pass a function');
  if (apply.constructor.name === 'AsyncFunction')
    throw new UsageError('apply must be synchronous: do asynchronous work before propose, or in onApplied');
  if (('initial' in machine || snapshot !== undefined) && typeof initial !== 'function')
    throw new UsageError('a state in memory needs initial: pass a function that returns the empty state');
  if (typeof snapshot !== typeof restore) throw new UsageError('pass both snapshot and restore, or neither');
  if (applyVersion === undefined && validate !== undefined)
    throw new UsageError('validate needs applyVersion: set applyVersion: 1, or remove validate');
  if (applyVersion === undefined) return;
  if (!Number.isSafeInteger(applyVersion) || (applyVersion as number) < 1)
    throw new UsageError('applyVersion must be a whole number, at least 1');
  if (
    validate !== undefined &&
    (typeof validate !== 'function' || validate.constructor.name === 'AsyncFunction')
  )
    throw new UsageError('validate must be a synchronous function');
}

function checkReplayOptions(machine: Versioning & { readonly acceptReplayAt?: number }): void {
  const { applyVersion = 1, oldestApplyVersion = 1, acceptReplayAt = 0 } = machine;
  if (!isCount(oldestApplyVersion) || oldestApplyVersion < 1 || oldestApplyVersion > applyVersion)
    throw new UsageError('oldestApplyVersion must be a whole number from 1 to applyVersion');
  if (!isCount(acceptReplayAt))
    throw new UsageError('acceptReplayAt must be a whole number: pass the index that the refusal names');
}

function checkPeers(id: string, peers: Readonly<Record<string, string>>): void {
  if (typeof peers !== 'object' || peers === null || Array.isArray(peers))
    throw new UsageError("peers must map IDs to addresses, like { a: '127.0.0.1:7501' }");
  const entries = Object.entries(peers);
  if (!Object.hasOwn(peers, id)) throw new UsageError(`peers lacks this node: add the address of ${id}`);
  if (entries.length > MEMBERS_MAX)
    throw new UsageError(`peers lists ${entries.length} nodes, but a cluster has at most ${MEMBERS_MAX}`);
  for (const [peer, address] of entries) {
    parseStoreId(peer);
    const { host, port } = parseAddress(address);
    if (port === 0 || isWildcard(host))
      throw new UsageError(`other nodes cannot dial ${address}: give ${peer} a fixed host and port in peers`);
    const [first] = entries.find(([, each]) => each === address) ?? [];
    if (first !== peer)
      throw new UsageError(`peers gives ${address} to both ${first} and ${peer}: correct one`);
  }
}
