import { type Message, MessageKind, type RaftId } from '@flotilla/base';
import type { RaftConfig } from '../config.ts';
import { MemoryStorage } from '../log/memory-storage.ts';
import { confOf, entryOf, messageOf, TestMember } from './cluster.ts';

/** Helpers for testing a single node by stepping messages into it directly. */

/** Creates node 1 with the given entry terms and current term. */
export function singleNode(
  terms: readonly number[],
  term: number,
  overrides: Partial<RaftConfig> = {},
  voters: readonly RaftId[] = [1, 2, 3],
): TestMember {
  const storage = new MemoryStorage();
  storage.setConfState(confOf(voters));
  storage.append(terms.map((entryTerm, at) => entryOf(at + 1, entryTerm)));
  storage.setHardState({ term, vote: 0, commit: 0 });
  return new TestMember(1, storage, overrides);
}

/** Delivers a message, by default from node 2 and in the receiver's term. */
export function receive(member: TestMember, fields: Partial<Message> & Pick<Message, 'kind'>): void {
  member.node.step(messageOf({ from: 2, to: 1, term: member.node.term, ...fields }));
}

/** Synchronous mode: processes every pending Ready and returns the sent messages. */
export function processReady(member: TestMember): readonly Message[] {
  const sent: Message[] = [];
  while (member.node.hasReady()) {
    const ready = member.node.ready();
    member.persist(ready.hardState, ready.snapshot, ready.entries);
    sent.push(...ready.messages);
    member.apply(ready.committedEntries);
    member.node.advance();
  }
  return sent;
}

/** Delivers a vote request and returns the outcome. */
export function requestVote(
  member: TestMember,
  from: RaftId,
  term: number,
  logTerm: number,
  index: number,
  kind: MessageKind = MessageKind.vote,
): 'granted' | 'rejected' | 'silent' {
  member.node.step(messageOf({ kind, from, to: 1, term, logTerm, index }));
  const answer = processReady(member).at(-1);
  return answer === undefined ? 'silent' : answer.reject ? 'rejected' : 'granted';
}
