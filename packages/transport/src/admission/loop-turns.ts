/** Numbers the event loop turns in which `now` is called. */
export class LoopTurns {
  #turn = 1;
  #isCounted = false;

  now(): number {
    if (!this.#isCounted) {
      this.#isCounted = true;
      setImmediate(() => {
        this.#isCounted = false;
        this.#turn++;
      });
    }
    return this.#turn;
  }
}
