/**
 * The result of stepping a message:
 *
 * - `ok`: handled, or ignored as stale.
 * - `local-message`: a local-only kind was received from a peer.
 * - `unknown-peer`: a response from a non-member.
 * - `proposal-dropped`: the proposal was dropped.
 * - `malformed`: invalid fields. The state is unchanged.
 * - `inconsistent`: contradicts this node's durable state (lost acknowledged entries, or two leaders in a
 *   term). The state is unchanged, an error was logged, and the host should quarantine the replica.
 */
export type StepResult =
  'ok' | 'local-message' | 'unknown-peer' | 'proposal-dropped' | 'malformed' | 'inconsistent';
