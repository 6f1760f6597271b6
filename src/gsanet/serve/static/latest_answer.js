// The answer to a request that follows a control, such as a slider. Only one request runs at a time.

export class LatestAnswer {
  /** `ask(id, options)` sends the request. `onAnswer()` is called after each answer, and must call `update` again. */
  constructor(ask, onAnswer) {
    Object.assign(this, { ask, onAnswer });
  }

  /** The last answer for the job with an ID; undefined if there is none. */
  of(id) { return id === this.id ? this.value : undefined; }

  /** Asks with these options, unless they are those of the last answer. Null needs no answer. */
  async update(id, options) {
    const request = JSON.stringify([id, options]);
    if (request === this.request || this.isLoading) return;
    this.isLoading = true;
    const before = this.value, value = await (options ? this.ask(id, options) : undefined);
    Object.assign(this, { id, request, value, isLoading: false });
    this.onAnswer(before);
  }
}
