import { formatList, Reader, type StoreId, Writer } from '@flotilla/base';
import { changeAuth } from '@flotilla/controller';
import type { Timers } from '@flotilla/ports';
import {
  ADMIN_ROLE,
  type AdminReply,
  type AdminRequest,
  type ClusterConfig,
  clusterFormat,
  decodeAuthPolicy,
  features,
  parseAdminResult,
  readConfig,
  supports,
} from '@flotilla/wire';
import { notFinalized } from '../admin/changes.ts';
import { failure, type Respond, success } from '../admin/replies.ts';
import type { Survey } from '../admin/survey.ts';
import type { Access } from './access.ts';
import type { Authorizer } from './authorizer.ts';
import { Level, RightsTable } from './rights.ts';

/** How long a change waits for the stores that respond to make it durable. */
const SPREAD_MS = 2_000;
const POLL_MS = 20;

type ChangeRequest = Extract<AdminRequest, { method: 'changeAuth' }>;

export interface AuthAdminOptions {
  readonly authorizer: Authorizer;
  readonly survey: Survey;
  readonly timers: Timers;
  readonly now: () => number;
  readonly config: () => ClusterConfig;
  /** Executes or forwards a request, without any check of access. */
  readonly execute: (request: AdminRequest, author: string, reply: Respond) => void;
}

/** Serves the requests about users and roles, at the store that knows the client's credential. */
export class AuthAdmin {
  readonly #options: AuthAdminOptions;

  constructor(options: AuthAdminOptions) {
    this.#options = options;
  }

  /** Returns false for a request about something else. */
  serve(request: AdminRequest, access: Access, reply: Respond): boolean {
    if (request.method === 'whoami') {
      const { user } = access.rights;
      const roles = access.credential.kind === 'operator' ? [ADMIN_ROLE] : (user?.roles ?? []);
      reply(success({ user: user?.name, roles, authEnabled: this.#options.authorizer.table.isEnabled }));
    } else if (request.method === 'authPolicy') {
      this.latestConfig(reply, ({ extensions }) => reply(success({ policy: extensions?.auth })));
    } else if (request.method === 'changeAuth') {
      this.latestConfig(reply, (config) => this.#change(config, request, access, reply));
    } else return false;
    return true;
  }

  latestConfig(failed: Respond, done: (config: ClusterConfig) => void): void {
    this.#options.execute({ method: 'config', params: { number: undefined } }, '', (answer) => {
      if (answer.ok) done(readConfig(parseAdminResult('config', answer.result).config));
      else failed(answer);
    });
  }

  /** Answers the survey of another store. */
  report(): AdminReply {
    const out = new Writer(8);
    out.u53(this.#enforcedConfig());
    return success({ report: out.take() });
  }

  /** The number of a config whose users and roles this store would still have after a restart. */
  #enforcedConfig(): number {
    return this.#options.authorizer.isDurable ? this.#options.config().number : 0;
  }

  #change(config: ClusterConfig, request: ChangeRequest, access: Access, reply: Respond): void {
    if (!supports(clusterFormat(config), 'accessControl')) {
      reply(notFinalized(features.accessControl));
      return;
    }
    const { change } = request.params;
    const enables =
      change.action === 'enable' || (change.action === 'import' && decodeAuthPolicy(change.policy).enabled);
    const commit = (): void => this.#commit(request, access.author, enables, reply);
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
   * A store that misses a change stops serving when its copy is too old. One that does not know that access control is
   * enabled would serve everyone indefinitely, so enabling succeeds only once every store has confirmed it.
   */
  #commit(request: ChangeRequest, author: string, enables: boolean, reply: Respond): void {
    const { execute, now } = this.#options;
    execute(request, author, (answer) => {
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
    const { survey, timers, now, config } = this.#options;
    const decode = (report: Uint8Array): number => new Reader(report).u53();
    survey.ask({ internal: 'auth' }, this.#enforcedConfig(), decode, (reports) => {
      const behind = config()
        .stores.map(({ storeId }) => storeId)
        .filter((storeId) => (reports.get(storeId) ?? -1) < number);
      if (now() < untilMs && behind.some((storeId) => reports.has(storeId)))
        timers.set(POLL_MS, () => this.#storesBehind(number, untilMs, done));
      else done(behind);
    });
  }
}
