/** The reference: a real XState actor on a virtual clock, with children that the test ends. */
import { createActor, type AnyActor, type AnyStateMachine } from 'xstate';

const STOPPED = 2;

export class LiveActor {
  now = 0;
  /** In the order in which they were set. */
  timers: { at: number; fire: () => void }[] = [];
  /** The running children by their input, which is unique. */
  readonly children = new Map<string, { self: AnyActor; received: unknown[] }>();
  readonly emitted: unknown[] = [];
  readonly actor: AnyActor;

  constructor(build: (job: unknown) => AnyStateMachine) {
    const job = {
      getInitialSnapshot: ({ self }: any, input: string) => {
        // XState warns about an event for a child that has stopped.
        const send = self._send.bind(self);
        self._send = (event: unknown) => self._processingStatus !== STOPPED && send(event);
        return { status: 'active', input };
      },
      start: ({ input }: any, { self }: any) => this.children.set(input, { self, received: [] }),
      transition: (snapshot: any, event: any) => {
        if (event.type !== 'end' && event.type !== 'xstate.stop') {
          this.children.get(snapshot.input)?.received.push(event);
          return snapshot;
        }
        this.children.delete(snapshot.input);
        return { ...snapshot, status: 'stopped', ...event.end };
      },
      getPersistedSnapshot: (snapshot: unknown) => snapshot,
    };
    const clock = {
      setTimeout: (fire: () => void, ms: number) => {
        const timer = { at: this.now + Math.max(ms, 1), fire };
        this.timers.push(timer);
        return timer;
      },
      clearTimeout: (timer: unknown) => {
        this.timers = this.timers.filter((each) => each !== timer);
      },
    };
    this.actor = createActor(build(job), { clock });
    this.actor.on('*', (event) => this.emitted.push(event));
    this.actor.start();
  }

  get isActive(): boolean {
    return this.actor.getSnapshot().status === 'active';
  }

  passTo(time: number): void {
    for (;;) {
      const [due] = this.timers.filter(({ at }) => at <= time).sort((a, b) => a.at - b.at);
      if (due === undefined || !this.isActive) break;
      this.now = due.at;
      this.fire(due);
    }
    this.now = time;
  }

  /** Does nothing if the timer has been cancelled. */
  fire(timer: LiveActor['timers'][number]): void {
    if (!this.isActive || !this.timers.includes(timer)) return;
    this.timers = this.timers.filter((each) => each !== timer);
    timer.fire();
  }

  send(event: { type: string }): void {
    if (this.isActive) this.actor.send(event);
  }

  endChild(input: string, output: number | null): void {
    const end =
      output === null ? { status: 'error', error: new Error('broken') } : { status: 'done', output };
    if (this.isActive) this.children.get(input)?.self.send({ type: 'end', end });
  }

  /** What a stored instance must equal. */
  state() {
    const { status, value, context } = this.actor.getSnapshot();
    return JSON.parse(JSON.stringify({ status, value, context }));
  }
}
