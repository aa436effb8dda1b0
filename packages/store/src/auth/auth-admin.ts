import { formatList, type StoreId } from '@flotilla/base';
import { changeAuth } from '@flotilla/controller';
import {
  ADMIN_ROLE,
  type AdminRequest,
  type ClusterConfig,
  decodeAuthPolicy,
  parseAdminResult,
} from '@flotilla/wire';
import { siteRoleOf } from '@flotilla/wire/internal/cluster-role';
import { extensibleMessage, u53 } from '@flotilla/wire/layout';
import type { Changes } from '../admin/changes.ts';
import { latestConfig } from '../admin/configs.ts';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { Survey } from '../admin/survey.ts';
import type { FeatureContext } from '../node/context.ts';
import type { Access } from './access.ts';
import type { Authorizer } from './authorizer.ts';
import { Level, RightsTable } from './rights.ts';

/** How long a change waits for the stores that respond to make it durable. */
const SPREAD_MS = 2_000;
const POLL_MS = 20;

type ChangeRequest = Extract<AdminRequest, { method: 'changeAuth' }>;
type Change = ChangeRequest['params']['change'];

export interface AuthAdminOptions extends FeatureContext {
  readonly authorizer: Authorizer;
  readonly changes: Changes;
}

/** The number of the config that a store enforces. */
const authReport = extensibleMessage(u53);

/** Serves the requests about users and roles. */
export function serveAuth(options: AuthAdminOptions): void {
  const { admin, authorizer, changes } = options;
  const authChanges = new AuthChanges(options);
  admin.serveAtCaller('whoami', ({ reply }, { access }) => {
    const { user } = access.rights;
    const roles = access.credential.kind === 'operator' ? [ADMIN_ROLE] : (user?.roles ?? []);
    reply(success({ user: user?.name, roles, authEnabled: authorizer.table.isEnabled }));
  });
  admin.serveAtCaller('authPolicy', ({ reply }, { access }) => {
    const credential = `${access.credential.kind} ${access.credential.id}`;
    latestConfig(admin, reply, ({ extensions }) => reply(success({ policy: extensions?.auth, credential })));
  });
  admin.serve('changeAuth', ({ request, caller, author, hops, reply }) => {
    // The client's store has checked a forwarded change.
    if (caller === undefined) changes.request(request, author, hops, reply);
    else latestConfig(admin, reply, (config) => authChanges.execute(config, request, caller.access, reply));
  });
}

const REVOCATIONS: ReadonlySet<Change['action']> = new Set([
  'revokeUser',
  'revokeRole',
  'removeUser',
  'removeRole',
]);

/** A closed cluster accepts changes, because its own admins must stay revocable. */
function siteWarning(config: ClusterConfig, { action }: Change): string | undefined {
  const role = siteRoleOf(config);
  if (role === 'demoted')
    return 'This cluster is demoted, so the change may not reach its successor: repeat it there after the promotion';
  if (role === 'standby' && REVOCATIONS.has(action))
    return "This cluster is a standby, and a promotion applies its primary's users and roles: make the change there too. If a promotion is unfinished, repeat the change after it";
  return undefined;
}

function withWarning(reply: Respond, warning: string | undefined): Respond {
  return (answer) => {
    if (!answer.ok || warning === undefined) return reply(answer);
    const result = parseAdminResult('changeAuth', answer.result);
    reply(success({ ...result, message: `${result.message}. ${warning}` }));
  };
}

/** Checks and commits changes of users and roles, at the store that knows the client's credential. */
class AuthChanges {
  readonly #options: AuthAdminOptions;
  readonly #survey: Survey<number>;

  constructor(options: AuthAdminOptions) {
    this.#options = options;
    this.#survey = options.surveys.define('auth', authReport, () => this.#enforcedConfig());
  }

  /** The number of a config whose users and roles this store would still have after a restart. */
  #enforcedConfig(): number {
    return this.#options.authorizer.isDurable ? this.#options.config().number : 0;
  }

  execute(config: ClusterConfig, request: ChangeRequest, access: Access, reply: Respond): void {
    const { change } = request.params;
    const enables =
      change.action === 'enable' || (change.action === 'import' && decodeAuthPolicy(change.policy).enabled);
    const commit = (): void =>
      this.#commit(request, access.author, enables, withWarning(reply, siteWarning(config, change)));
    if (!enables || decodeAuthPolicy(config.extensions?.auth).enabled) {
      commit();
      return;
    }
    const preview = changeAuth(config, change);
    if (preview.kind === 'refused') {
      reply(failure(preview.code, preview.message));
    } else if (
      preview.kind === 'changed' &&
      new RightsTable(preview.extensions?.auth).of(access.credential).level !== Level.admin
    ) {
      const what = `enabling access control would lock out this client (${access.identity})`;
      reply(
        failure('caller-not-admin', `${what}: use the token or certificate of a user with the admin role`),
      );
    } else {
      this.#storesBehind(0, 0, (silent) => {
        if (silent.length === 0) return commit();
        const what = `access control was not enabled, because there is no response from ${formatList(silent)}`;
        reply(failure('store-unreachable', `${what}: start every store, or forget those that are gone`));
      });
    }
  }

  /**
   * Commits a change of access control. A store that misses a change stops serving when its copy is too old. One
   * that does not know that access control is enabled would serve everyone indefinitely, so enabling succeeds only
   * once every store has confirmed it.
   */
  #commit(request: ChangeRequest, author: string, enables: boolean, reply: Respond): void {
    const { changes, now } = this.#options;
    changes.request(request, author, 0, (answer) => {
      if (!answer.ok) return reply(answer);
      const result = parseAdminResult('changeAuth', answer.result);
      this.#storesBehind(result.configNumber, now() + SPREAD_MS, (behind) => {
        if (behind.length === 0) return reply(answer);
        const message = `${result.message}, but not yet confirmed by ${formatList(behind)}`;
        if (!enables) return reply(success({ ...result, message }));
        const what = `${message}, where every client may still have all rights`;
        reply(failure('unknown-outcome', `${what}: restore the connection and try again`, 'backoff'));
      });
    });
  }

  /** Lists the stores that do not enforce the config. Waits until `untilMs` for those that respond. */
  #storesBehind(number: number, untilMs: number, done: (stores: readonly StoreId[]) => void): void {
    const { timers, now, config } = this.#options;
    this.#survey({}, (reports) => {
      const behind = config()
        .stores.map(({ storeId }) => storeId)
        .filter((storeId) => (reports.get(storeId) ?? -1) < number);
      if (now() < untilMs && behind.some((storeId) => reports.has(storeId)))
        timers.set(POLL_MS, () => this.#storesBehind(number, untilMs, done));
      else done(behind);
    });
  }
}
