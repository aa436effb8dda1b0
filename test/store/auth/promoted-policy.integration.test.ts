import { EMPTY_CONFIG } from '@flotilla/controller';
import {
  type AuthChange,
  type AuthPolicy,
  authLimits,
  type ClusterConfig,
  decodeAuthPolicy,
  encodeAuthPolicy,
  type UserFields,
} from '@flotilla/wire';
import { promotedPolicy, promotionRefusal } from '@flotilla/wire/internal/promoted-policy';
import { credentialsOf, revocationsOf, revokedBy } from '@flotilla/wire/internal/revocations';
import { expect, test } from 'vitest';
import { type RandomInt, seededRandom } from '../../../packages/cli/src/measure/bench/random.ts';
import { type PolicyStep, policySteps } from '../../../packages/client/src/admin/auth/policy-steps.ts';
import { authCommands, changeAuth } from '../../../packages/controller/src/auth/change-auth.ts';
import type { ControllerView } from '../../../packages/controller/src/commands/decision.ts';

/** The users and roles of one cluster, changed by the controller's code. */
class Users {
  /** Every credential that the cluster or one of its predecessors has had. */
  readonly seen = new Set<string>();
  config: ClusterConfig;

  constructor(format: number) {
    this.config = { ...EMPTY_CONFIG, format };
    this.apply({ action: 'addUser', user: user('root', { roles: ['admin'], certificates: ['c0'] }) });
    this.apply({ action: 'enable' });
  }

  get policy(): AuthPolicy {
    return decodeAuthPolicy(this.config.extensions?.auth);
  }

  get credentials(): string[] {
    return this.policy.users.flatMap(credentialsOf);
  }

  /** Returns the message of a refusal. */
  apply(step: PolicyStep): string | undefined {
    const { config } = this;
    const decision =
      'action' in step
        ? changeAuth(config, step)
        : authCommands.limitUser.decide({ config } as ControllerView, { kind: 'limitUser', ...step });
    if (decision.kind === 'changed') this.config = { ...config, extensions: { ...decision.extensions } };
    for (const credential of this.credentials) this.seen.add(credential);
    return decision.kind === 'refused' ? decision.message : undefined;
  }

  rightsOf(credential: string): unknown {
    const { users, roles } = this.policy;
    const holder = users.find((each) => credentialsOf(each).includes(credential));
    if (holder?.roles.includes('admin')) return 'admin';
    const read = roles.filter(({ name }) => holder?.roles.includes(name)).flatMap((role) => role.read);
    return holder && [holder.name, holder.roles.toSorted(), read.sort(), holder.limits];
  }
}

function user(name: string, fields: Partial<UserFields>): UserFields {
  return { name, roles: [], certificates: [], tokens: [], ...fields };
}

const hashOf = (number: number): string => `${number}`.padEnd(64, 'f');
const hashes = (first: number, length: number): string[] =>
  Array.from({ length }, (_, at) => hashOf(first + at));

function randomStep(random: RandomInt): PolicyStep {
  const pick = <const T>(...items: T[]): T => items[random(items.length)] as T;
  const name = pick('root', 'ops', 'shop', 'web');
  const roles = [pick('admin', 'admin', 'monitor', 'r1', 'r2')];
  const credential = pick<Partial<UserFields>>(
    { certificates: [`c${random(4)}`] },
    { tokens: [hashOf(random(6))] },
  );
  const role = { name: pick('r1', 'r2'), read: [pick('61', '62')], write: [] };
  return pick<PolicyStep>(
    { action: 'addUser', user: user(name, { roles, ...credential }) },
    { action: 'grantUser', user: user(name, pick(credential, { roles })) },
    { action: 'revokeUser', user: user(name, pick(credential, { roles })) },
    { action: pick('addRole', 'grantRole', 'revokeRole'), role },
    pick<PolicyStep>(
      { action: 'removeUser', name },
      { action: 'removeRole', name: role.name },
      { name, operationsPerSecond: pick(0, 5, 500), bytesPerSecond: 0 },
    ),
  );
}

/** Decides again after every step, as a repeated promotion does. Returns false if it is refused. */
function promote(standby: Users, primary: Users, caller: string[], random: RandomInt): boolean {
  const decide = () => promotedPolicy(standby.policy, primary.policy, { caller, keepUsers: false });
  const planned = decide();
  if ('reason' in planned) return false;
  for (let isImported = false; ;) {
    const current = decide();
    if ('reason' in current) throw new Error(current.message);
    const phases = policySteps(standby.policy, current.policy);
    const phase = phases.find((steps, at) => steps.length > 0 && !(isImported && at === 2));
    if (phase === undefined) break;
    isImported ||= phase === phases[2];
    expect(standby.apply(phase[random(phase.length)] as PolicyStep)).toBeUndefined();
    for (const credential of caller) expect(standby.rightsOf(credential)).toBe('admin');
  }
  expect(standby.credentials.sort()).toEqual(planned.policy.users.flatMap(credentialsOf).sort());
  return true;
}

test.each([5, 6])(
  "switches there and back give the primary's credentials their rights, and revoked ones none, in format %i",
  (format) => {
    let promotions = 0;
    for (let seed = 1; seed <= 100; seed++) {
      const random = seededRandom(seed);
      let [primary, standby] = [new Users(format), new Users(format)];
      for (let round = 0; round < 4; round++) {
        for (let count = 0; count < 30; count++) {
          const step = randomStep(random);
          for (const site of [[primary], [standby], [primary, standby]][random(3)] ?? []) site.apply(step);
        }
        const isHealthy = promotionRefusal(standby.policy, primary.policy) === undefined;
        const admins = standby.credentials.filter((each) => standby.rightsOf(each) === 'admin');
        const callers = [...(seed % 2 === 0 ? [[]] : []), ...admins.map((each) => [each])];
        const caller = callers.find((each) => promote(standby, primary, each, random));
        expect(caller !== undefined, `seed ${seed}`).toBe(isHealthy);
        if (caller === undefined) continue;
        for (const credential of primary.seen) {
          standby.seen.add(credential);
          if (format === 5 && caller[0] === credential) continue;
          expect(standby.rightsOf(credential), `seed ${seed}: ${credential}`).toEqual(
            primary.rightsOf(credential),
          );
        }
        [primary, standby] = [standby, primary];
        promotions++;
      }
    }
    expect(promotions).toBeGreaterThan(200);
  },
);

test("the standby's own credential does not gain the admin role of a user of the same name", () => {
  const [primary, standby] = [new Users(6), new Users(6)];
  primary.apply({ action: 'addUser', user: user('ops', { roles: ['admin'] }) });
  standby.apply({ action: 'addUser', user: user('ops', { roles: ['monitor'], certificates: ['viewer'] }) });
  expect(promotedPolicy(standby.policy, primary.policy, { caller: [], keepUsers: true })).toMatchObject({
    dropped: [{ credential: 'certificate viewer' }],
  });
});

test('format 5 stores no record, and the record of an upgraded cluster is incomplete', () => {
  const site = new Users(5);
  const revocations = { isComplete: true, items: ['user other'] };
  site.apply({ action: 'import', policy: encodeAuthPolicy({ ...site.policy, revocations }) });
  for (const name of ['a', 'b']) site.apply({ action: 'addUser', user: user(name, {}) });
  site.apply({ action: 'removeUser', name: 'a' });
  expect(site.config.extensions?.auth).not.toContain('revocations');
  site.config = { ...site.config, format: 6 };
  site.apply({ action: 'removeUser', name: 'b' });
  expect(site.policy.revocations).toEqual({ isComplete: false, items: ['user b'] });
});

function revoke(site: Users, tokens: string[]): void {
  for (const action of ['grantUser', 'revokeUser'] as const)
    site.apply({ action, user: user('root', { tokens }) });
}

function largeRole(name: string, length: number): AuthChange {
  const read = Array.from({ length }, (_, at) => `${at}`.padEnd(2_048, 'f'));
  return { action: 'addRole', role: { name, read, write: [] } };
}

test('the record is complete up to 4,096 items, and makes room for users and roles', () => {
  const site = new Users(6);
  for (let first = 0; first < 4_096; first += 256) revoke(site, hashes(first, 256));
  expect(revocationsOf(site.policy).isComplete).toBe(true);
  revoke(site, hashes(4_096, 1));
  expect(revocationsOf(site.policy).isComplete).toBe(false);
  const recorded = (): boolean[] => [0, 1, 4_096].map((at) => revokedBy(site.policy)(`token ${hashOf(at)}`));
  expect(recorded()).toEqual([false, true, true]);
  expect(site.apply(largeRole('large', 255))).toBeUndefined();
  expect(recorded()).toEqual([false, false, true]);
});

test('the status reports policies that exceed a limit only together', () => {
  const refusalOf = (first: AuthChange, second: AuthChange): string | undefined => {
    const [primary, standby] = [new Users(6), new Users(6)];
    expect([primary.apply(first), standby.apply(second)]).toEqual([undefined, undefined]);
    return promotionRefusal(standby.policy, primary.policy)?.reason;
  };
  const grant = (first: number, count: number): AuthChange => ({
    action: 'grantUser',
    user: user('root', { tokens: hashes(first, count) }),
  });
  expect(refusalOf(grant(0, 1), grant(1, authLimits.listItems - 1))).toBeUndefined();
  expect(refusalOf(grant(0, 1), grant(1, authLimits.listItems))).toBe('limit-reached');
  expect(refusalOf(largeRole('a', 128), largeRole('b', 127))).toBeUndefined();
  expect(refusalOf(largeRole('a', 128), largeRole('b', 128))).toBe('limit-reached');
});
