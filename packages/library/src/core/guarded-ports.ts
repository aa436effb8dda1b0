import type { HostPorts } from '@flotilla/host';
import type { PeerHandler } from '@flotilla/ports';

/** Wraps a callback, so that its exception stops the node instead of the process. */
export type Guard = <Args extends unknown[]>(callback: (...args: Args) => void) => (...args: Args) => void;

/** Guards every callback through which the ports enter the host. */
export function guardedPorts(ports: HostPorts, guard: Guard): HostPorts {
  const { timers, logStore, stateStore, links } = ports;
  const guardedHandler = (handler: PeerHandler): PeerHandler => ({
    onUp: guard(handler.onUp.bind(handler)),
    onDown: guard(handler.onDown.bind(handler)),
    onBulkDown: guard(handler.onBulkDown.bind(handler)),
    onFrame: guard(handler.onFrame.bind(handler)),
  });
  return {
    ...ports,
    timers: {
      set: (delayMs, callback) => timers.set(delayMs, guard(callback)),
      soon: (callback) => timers.soon(guard(callback)),
      clear: (id) => timers.clear(id),
    },
    logStore: overriding(logStore, { commit: (writes, done) => logStore.commit(writes, guard(done)) }),
    stateStore: overriding(stateStore, {
      commit: (done, urgency) => stateStore.commit(guard(done), urgency),
    }),
    links: overriding(links, {
      bind: (handler) => links.bind(guardedHandler(handler)),
      // Turns the failure detector off. It would replace a leader whose application pauses for a fraction of a second.
      receivedAtMs: () => undefined,
    }),
  };
}

/** Returns a view of the port in which some methods are replaced. */
function overriding<Port extends object>(port: Port, overrides: Partial<Port>): Port {
  const methods = new Map<string | symbol, unknown>(Object.entries(overrides));
  return new Proxy(port, {
    get(_, name) {
      const member = methods.get(name) ?? Reflect.get(port, name);
      if (typeof member === 'function' && !methods.has(name)) methods.set(name, member.bind(port));
      return methods.get(name) ?? member;
    },
  });
}
