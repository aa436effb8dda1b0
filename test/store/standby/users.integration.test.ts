import type { Db } from '@flotilla/client';
import {
  demoteCluster,
  type PromoteOptions,
  planPromotion,
  promoteStandby,
} from '@flotilla/client/internal/standby';
import type { Credential } from '@flotilla/ports';
import { features } from '@flotilla/wire';
import { afterEach, expect, test, vi } from 'vitest';
import { credentialOf, OPERATOR, tokenOf } from '../../support/store/auth.ts';
import { type Site, Sites } from '../../support/store/standby-rig.ts';

afterEach(() => vi.restoreAllMocks());

/** A site whose clients have a store's rights, unless `as` gives them a token. */
class SecuredSite {
  readonly site: Site;
  readonly admin: Db['admin'];
  credential: Credential = OPERATOR;

  constructor(site: Site) {
    this.site = site;
    const { cluster } = site;
    const addClient = cluster.addClient.bind(cluster);
    vi.spyOn(cluster, 'addClient').mockImplementation((id, ...rest) => {
      cluster.world.hub.credentials.set(id, this.credential);
      return addClient(id, ...rest);
    });
    this.admin = site.connect().admin;
  }

  as(token: string): Db {
    this.credential = credentialOf(token);
    const db = this.site.connect();
    this.credential = OPERATOR;
    return db;
  }

  async add(name: string, role: string, token = name): Promise<void> {
    await this.admin.auth.addUser(name, { roles: [role], tokens: [tokenOf(token)] });
  }

  async rotate(name: string): Promise<void> {
    await this.admin.auth.grantUser(name, { tokens: [tokenOf(`new-${name}`)] });
    await this.admin.auth.revokeUser(name, { tokens: [tokenOf(name)] });
  }

  /** Returns those of the tokens that can write the key. */
  async writers(key: string, ...tokens: string[]): Promise<string[]> {
    const results = await Promise.allSettled(
      tokens.map((token) => this.as(token).put(key, '', { timeout: 2_000 })),
    );
    return tokens.filter((_, at) => results[at]?.status === 'fulfilled');
  }
}

interface Scene {
  readonly sites: Sites;
  readonly primary: SecuredSite;
  readonly standby: SecuredSite;
  /** Starts the archiver and the follower, so all earlier revocations precede the first point. */
  readonly follow: () => Promise<PromoteOptions>;
}

/** Provisions the same users at both sites. */
function withSites(program: (scene: Scene) => Promise<void>): Promise<void> {
  const sites = new Sites();
  const primary = new SecuredSite(sites.add({ groups: 1, shards: 2 }));
  const standby = new SecuredSite(sites.add({ groups: 1, shards: 2 }));
  const follow = async (): Promise<PromoteOptions> => {
    primary.site.archive();
    const follower = standby.site.follow(primary.site);
    await sites.until(() => standby.site.marker?.point);
    await follower.stop();
    return { ...primary.site.source, acceptLoss: true };
  };
  return sites.run(async () => {
    for (const site of [primary, standby]) {
      await site.admin.auth.addRole('app', { write: ['a/', 'b/'] });
      await site.add('root', 'admin');
      await site.add('former', 'admin');
      await site.add('shop', 'app');
      await site.admin.auth.enable();
    }
    await program({ sites, primary, standby, follow });
  });
}

async function diverge({ primary, standby }: Scene): Promise<void> {
  await primary.rotate('shop');
  await primary.add('ada', 'admin');
  await standby.add('alias', 'admin', 'ada');
  for (const name of ['former', 'ada']) await primary.admin.auth.removeUser(name);
  await primary.admin.auth.revokeRole('app', { write: ['b/'] });
  await standby.add('local', 'admin');
  await standby.add('colleague', 'admin');
}

/** Makes the controllers store their policies as before format 6. Points of that time contain such policies. */
function recordNoRevocations(): void {
  vi.spyOn(features, 'revocations', 'get').mockReturnValue(Infinity as never);
}

const TOKENS = ['root', 'former', 'ada', 'shop', 'new-shop', 'local', 'colleague'];

test.each([
  [true, ['colleague']],
  [false, []],
])(
  'no revoked credential works after a promotion (the points record revocations: %s)',
  (isRecorded, others) => {
    if (!isRecorded) recordNoRevocations();
    return withSites(async (scene) => {
      const { standby, follow } = scene;
      await diverge(scene);
      const options = await follow();
      const { admin } = standby.as('local');
      expect((await admin.status()).standby).toMatchObject({
        state: 'following',
        promotionRefusal: undefined,
      });
      expect((await planPromotion(admin, options)).users).toMatchObject({
        replaced: ['user shop', 'role app'],
        removed: expect.arrayContaining([
          'user former',
          'user alias',
          `token ${credentialOf('shop').id.slice(0, 12)} of user shop`,
        ]),
        kept: expect.arrayContaining(['user local']),
        warnings: isRecorded
          ? []
          : [expect.stringContaining('--keep-users'), expect.stringContaining('of user local')],
      });
      const { users } = await planPromotion(admin, { ...options, keepUsers: true });
      expect(users?.kept).toContain('user colleague');
      expect(users?.kept.includes('user former')).toBe(!isRecorded);
      await promoteStandby(admin, options);
      expect(await standby.writers('a/1', ...TOKENS)).toEqual(['root', 'new-shop', 'local', ...others]);
      expect(await standby.writers('b/1', 'new-shop')).toEqual([]);
    });
  },
);

test('a promotion that is interrupted at ever later steps has the same result', () =>
  withSites(async (scene) => {
    const { standby, follow } = scene;
    await diverge(scene);
    const options = await follow();
    standby.credential = credentialOf('local');
    let step = 1;
    while (!(await standby.site.killedAt(step, ({ admin }) => promoteStandby(admin, options)))) step++;
    expect(await standby.writers('a/1', ...TOKENS)).toEqual(['root', 'new-shop', 'local', 'colleague']);
  }));

test('the status and the plan refuse a standby whose admins the primary has revoked', () =>
  withSites(async ({ primary, standby, follow }) => {
    await primary.rotate('root');
    await primary.admin.auth.revokeUser('former', { roles: ['admin'] });
    const options = await follow();
    const { admin } = standby.as('root');
    expect((await admin.status()).headline).toMatch(
      /^Degraded: a promotion .* would be refused \(last-admin\)/,
    );
    await expect(planPromotion(admin, options)).rejects.toMatchObject({ reason: 'last-admin' });

    await admin.auth.grantUser('root', { tokens: [tokenOf('new-root')] });
    expect((await admin.status()).health).toBe('healthy');
    for (const token of ['root', 'former'])
      await expect(promoteStandby(standby.as(token).admin, options)).rejects.toMatchObject({
        reason: 'caller-not-admin',
      });
    expect(standby.site.marker?.role).toBe('following');
    await promoteStandby(standby.as('new-root').admin, options);
    expect(await standby.writers('a/1', 'root', 'former', 'new-root')).toEqual(['new-root']);
  }));

test.each(['the follower', 'the promotion'])(
  'an unrecorded revocation counts if %s has read the points around it',
  (reader) => {
    recordNoRevocations();
    return withSites(async ({ sites, primary, standby, follow }) => {
      const options = { ...(await follow()), keepUsers: true };
      if (reader === 'the follower') standby.site.follow(primary.site);
      for (const name of ['root', 'shop']) {
        await primary.rotate(name);
        await primary.as('former').put('a/1', name);
        await sites.sleep(2_000);
      }
      for (const command of [planPromotion, promoteStandby])
        await expect(command(standby.as('root').admin, options)).rejects.toMatchObject({
          reason: 'caller-not-admin',
        });
      await promoteStandby(standby.as('former').admin, options);
      expect(await standby.writers('a/1', 'root', 'new-root', 'shop')).toEqual(['new-root']);
    });
  },
);

test('the status reports a standby whose access control was disabled', () =>
  withSites(async ({ standby, follow }) => {
    await follow();
    await standby.admin.auth.disable();
    const status = await standby.admin.status();
    expect(status.standby?.promotionRefusal?.reason).toBe('unsecured');
    expect(JSON.stringify(status.problems)).toContain('would be refused (unsecured)');
  }));

test("a credential moves to the primary's user, unless it runs the promotion", () =>
  withSites(async ({ primary, standby, follow }) => {
    await primary.add('ops', 'admin');
    await primary.add('web', 'app');
    for (const token of ['ops', 'web']) await standby.add(`local-${token}`, 'admin', token);
    const options = await follow();
    await promoteStandby(standby.as('ops').admin, options);
    expect(await standby.as('ops').whoami()).toMatchObject({ user: 'local-ops', roles: ['admin'] });
    expect(await standby.as('web').whoami()).toMatchObject({ user: 'web', roles: ['app'] });
  }));

test('a restore refuses a revoked credential, and names the users that it keeps', () =>
  withSites(async ({ primary, standby: target }) => {
    await primary.rotate('shop');
    const from = primary.site.store;
    const { id } = await primary.admin.backup({ to: from });
    await expect(target.admin.restore({ from, id })).rejects.toMatchObject({
      reason: 'credential-revoked',
      message: expect.stringContaining('of user shop'),
    });
    await target.admin.auth.removeUser('shop');
    await target.add('shop', 'app', 'newest-shop');
    expect(await target.admin.restore({ from, id })).toMatchObject({ authConflicts: ['user shop'] });
    expect(await target.writers('a/1', 'shop', 'new-shop', 'newest-shop')).toEqual(['newest-shop']);
  }));

test('a revocation during a switch says that it may not last, and a repeated promotion does not ignore it', () =>
  withSites(async ({ sites, primary, standby, follow }) => {
    await follow();
    await demoteCluster(primary.admin, { to: primary.site.store });
    for (let step = 1; standby.site.marker?.role !== 'opening'; step++)
      await standby.site.killedAt(step, ({ admin }) => promoteStandby(admin, primary.site.source));
    expect((await primary.admin.auth.removeUser('former')).message).toContain('may not reach its successor');
    expect((await standby.admin.auth.removeUser('former')).message).toContain('repeat the change after it');
    await sites.sleep(15_000);
    await expect(standby.site.promote(primary.site)).rejects.toThrow('later changes of users or roles');
    await standby.site.promote(primary.site, { acceptLoss: true });
    expect((await standby.admin.auth.removeUser('former')).message).toBe('user former removed');
    expect(await standby.writers('a/', 'root', 'former')).toEqual(['root']);
  }));
