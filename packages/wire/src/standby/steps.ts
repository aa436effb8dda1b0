import { authLimits } from '../auth/policy.ts';
import {
  appended,
  bool,
  bytes32,
  checked,
  code,
  enumeration,
  extensibleMessage,
  message,
  omittable,
  optional,
  struct,
  text16,
  truncated,
  u53,
  type ValueOf,
  variants,
} from '../layout.ts';
import { restoreLimits } from '../limits.ts';
import { digest } from '../moves/move-entries.ts';

/**
 * The steps of `Op.restore` that maintain a standby or demote a primary (docs/internals/standby.md). Since format 5. They may be delayed or
 * repeated. One that does not fit the shard's marker changes nothing, and the result has the marker in either case.
 */

/** The numbers continue those of `RestoreStep`. */
export const StandbyStep = {
  /** Changes nothing. Shard 0 also returns its last complete point. */
  inspect: 8,
  /** Sets the role, and fences the steps of all earlier claims. */
  claim: 9,
  /** Records what monitoring shows. Shard 0 only. */
  report: 10,
  /** Names the point that the shards are about to replay. Shard 0 only. */
  begin: 11,
  replay: 12,
  /** Records that all shards are at a point. Shard 0 only. */
  complete: 13,
  /** The commit point of a promotion. Shard 0 only. */
  promote: 14,
  /** Opens a shard of a promoted cluster to clients. */
  open: 15,
  /** Claims a closed shard for a follower, and empties it unless this resync already has (docs/internals/standby.md#resync). Since format 6. */
  reset: 16,
} as const;

/** Enough for 4,096 shards. */
const HEADER_BYTES_MAX = 393_216;
const MESSAGE_LENGTH_MAX = 1_000;

/** Invalid UTF-8 grows when it is decoded, so a stored marker could exceed its limits. */
const name = checked(
  text16(restoreLimits.backupIdBytes),
  (text) => /[^ -~]/.test(text) && 'a name is not ASCII',
);

/**
 * The role of one shard. Only `primary` is open to clients. Shard 0 closes first and opens last, so the status reports its role.
 *
 * - `primary`: an ordinary shard. A shard without a marker has this role.
 * - `following`: a follower loads the first restore point, or replays later ones.
 * - `promoting`: a promotion has replaced the follower, and replays the remaining points. A follower can still take the shard back.
 * - `opening`: the promotion has passed its commit point, and no claim can follow until it ends. Only shard 0 has this role, until
 *   all others are open.
 * - `demoted`: a former primary, which keeps its data. An undo opens it again, and a resync empties it.
 *
 * `StandbyApplier` makes all transitions. See docs/internals/standby.md#roles-and-claims.
 */
const role = enumeration(['primary', 'following', 'promoting', 'opening', 'demoted']);
export type StandbyRole = ValueOf<typeof role>;

const point = struct({
  id: name,
  time: u53,
  sha256: name,
  /** The number of replays that every shard has completed at this point. A point without changes needs none. */
  replays: u53,
});
export type StandbyPoint = ValueOf<typeof point>;

const problem = struct({
  reason: enumeration([
    'missing-point',
    'corrupt-point',
    'forked-point',
    'foreign-point',
    'bad-signature',
    'wrong-key',
    'newer-format',
    'storage',
    'unsecured',
    'refused',
    'digest-mismatch',
  ]),
  message: truncated(text16(3 * MESSAGE_LENGTH_MAX), (text) => text.slice(0, MESSAGE_LENGTH_MAX)),
});
/** Why a standby does not advance. */
export type StandbyProblem = ValueOf<typeof problem>;

const report = {
  /** The time of the newest point that the follower has seen. */
  newestTime: u53,
  /** The period of the archiver's heartbeat, or 0. */
  heartbeatMs: u53,
  problem: optional(problem),
};

const floors = {
  revisionFloor: checked(
    u53,
    (floor) => floor > restoreLimits.revisionFloorMax && 'the revision floor is too high',
  ),
  timeFloor: u53,
};
const promotion = struct({ ...floors, isLossless: bool });

const resyncFields = {
  /** The claim with which it emptied shard 0. */
  id: u53,
  /** The restore point that it loads, and the size of its keys and values. */
  pointId: name,
  bytes: u53,
};
const resync = struct(resyncFields);
export type Resync = ValueOf<typeof resync>;
/** Sessions that were opened before `sessionCutoff` have lost their rows. */
const lastResync = omittable(appended(struct({ ...resyncFields, sessionCutoff: u53 })));

const markerFields = {
  role,
  claim: u53,
  /** Empty in a cluster that was never a standby. */
  sourceClusterId: name,
  /** The completed replays, and the applied changes of the next one. */
  replays: u53,
  offset: u53,
  /** The log time of the last step that had an effect. */
  contactAt: u53,
  // The other fields describe the cluster, and count only in shard 0.
  /** The last complete point. Undefined until the first is loaded. */
  point: optional(point),
  begun: optional(point),
  promotion: optional(promotion),
  ...report,
  /** The log time at which `point` was completed. */
  completedAt: u53,
};
/** The stored state of a shard. */
export const standbyMarker = message(
  struct({
    ...markerFields,
    /** Since format 6. */
    resync: lastResync,
  }),
);
export type StandbyMarker = ValueOf<typeof standbyMarker>;

/** A `pointHeader` without its users and roles. */
const header = bytes32(HEADER_BYTES_MAX);
const auth = bytes32(authLimits.policyBytes);

export const standbyRequest = message(
  variants(
    'step',
    code(StandbyStep, (step) => `unknown restore step ${step}`),
    {
      [StandbyStep.inspect]: {},
      [StandbyStep.claim]: { claim: u53, ifClaim: u53, role, sourceClusterId: name },
      [StandbyStep.report]: { claim: u53, ...report },
      [StandbyStep.begin]: { claim: u53, ifPoint: name, point },
      [StandbyStep.replay]: {
        claim: u53,
        /** The replays and the changes that precede these changes. */
        replays: u53,
        offset: u53,
        changes: bytes32(restoreLimits.commandBytes),
        /** Completes the replay if the shard's records then have this digest. */
        digest: optional(digest),
      },
      /** `auth` is absent if it has not changed. */
      [StandbyStep.complete]: { claim: u53, ifPoint: name, point, header, auth: optional(auth) },
      [StandbyStep.promote]: { claim: u53, ifPoint: name, promotion },
      [StandbyStep.open]: { claim: u53, point, ...floors },
      [StandbyStep.reset]: { claim: u53, ifClaim: u53, sourceClusterId: name, resync },
    },
  ),
);
export type StandbyRequest = ValueOf<typeof standbyRequest>;

/** The result of every step. */
export const standbyState = extensibleMessage(
  struct({
    marker: optional(struct(markerFields)),
    recordDigest: digest,
    /** The end of the shard's own journal. */
    position: u53,
    header: optional(header),
    auth: optional(auth),
    /** The highest revision among the intents and decisions of a demoted shard, or 0. Present exactly since format 6. */
    transactionRevision: omittable(appended(u53)),
    /** That of the marker, whose layout is fixed here. */
    resync: lastResync,
  }),
);
export type StandbyState = ValueOf<typeof standbyState>;

/** Whether the body of an `Op.restore` is one of these steps. */
export function isStandbyStep(body: Uint8Array): boolean {
  return (body[0] ?? 0) >= StandbyStep.inspect;
}
