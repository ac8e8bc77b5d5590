/** One task that waits, without a fleet: the smallest model of the ledger on which the driver can run. */
import { FORMAT_LATEST } from '../../../src/domain/base/format-table.ts';
import type { AnyStateMachine } from 'xstate';
import { chartOf, type ChartSettings, type CompiledChart } from '../../../src/machines/chart.ts';
import { runInstance } from '../../../src/machines/driver.ts';
import type { StoredMachine } from '../../../src/machines/stored.ts';
import type { Changes, MailboxMessage } from '../../../src/wire/messages/workflows.ts';

export function chartFor(machine: AnyStateMachine, settings: Partial<ChartSettings> = {}): CompiledChart {
  return chartOf(machine, {
    version: 1,
    migrate: null,
    input: null,
    events: null,
    output: null,
    actorType: 'thing:actor',
    actors: {},
    errors: [],
    ...settings,
  });
}

export class ModelTask {
  now = 0;
  /** How much later than its assignment an attempt runs. */
  clockAhead = 0;
  isLowered = false;
  /** The charts that the fleet has, by version. */
  readonly shapes = new Map<number, string>();
  text: string | null = null;
  messages: MailboxMessage[] = [];
  readonly children = new Map<string, { spec: any; received: unknown[] }>();
  readonly sends: unknown[] = [];
  readonly output: unknown[] = [];
  readonly logs: string[] = [];
  /** Every set of changes that was stored. */
  readonly entries: Changes[] = [];
  wakeAt: number | null = 0;
  result: { value: unknown } | null = null;
  /** Throws to refuse changes. */
  check: (changes: Changes) => void = () => undefined;
  chart: CompiledChart;
  readonly #payload: unknown;
  #shown = 0;
  #numbers = 0;
  #attempts = 0;

  constructor(chart: CompiledChart, payload: unknown = null) {
    this.chart = chart;
    this.#payload = payload;
  }

  get stored(): StoredMachine {
    return JSON.parse(this.text!);
  }

  get isDue(): boolean {
    return this.result === null && (this.#numbers > this.#shown || (this.wakeAt ?? Infinity) <= this.now);
  }

  send(data: any): this {
    return this.#add({ kind: 'sent', type: data?.type ?? null, data });
  }

  endChild(key: string, end: object): this {
    this.children.delete(key);
    return this.#add({ kind: 'child', key, id: 'child', ...end });
  }

  /** Runs attempts until the task waits for something. Rejects if one fails. */
  async settle(): Promise<this> {
    while (this.isDue) await this.attempt();
    return this;
  }

  /** `dies` is asked before and after each report is stored. If it says yes, the attempt is lost there. */
  attempt(dies: () => boolean = () => false): Promise<void> {
    const shown = this.#numbers;
    const written: unknown[] = [];
    let last: Changes = {};
    return new Promise((end, fail) => {
      const stop = () => {
        end();
        return new Promise<never>(() => undefined);
      };
      const store = (changes: Changes) => {
        if (dies()) return false;
        this.#apply(JSON.parse(JSON.stringify(changes)));
        this.output.push(...written.splice(0));
        return true;
      };
      const durable = {
        at: this.now,
        now: () => this.now + this.clockAhead,
        saved: new Map(this.text === null ? [] : [['machine', { value: this.stored }]]),
        messages: structuredClone(this.messages),
        open: new Set(this.children.keys()),
        isLowered: this.isLowered,
        fetchChart: async (version: number) => this.shapes.get(version),
        format: FORMAT_LATEST,
        changesBytesMax: 150_000,
        cancellation: null,
        commit: async (changes: Changes) => (store(changes) && !dies() ? undefined : stop()),
        suspend: async (changes: Changes, wake: { at?: number }) => {
          if (store(changes)) [this.wakeAt, this.#shown] = [wake.at ?? null, shown];
          return stop();
        },
        instance: undefined,
        freeSlot: () => undefined,
        setTimer: () => () => undefined,
        blame: () => undefined,
        warn: (text) => this.logs.push(text),
        completeWith: (changes: Changes) => (last = changes),
      };
      const task = { id: 'task-1', name: 'one', attempt: (this.#attempts += 1), payload: this.#payload };
      runInstance(this.chart, {
        task,
        durable,
        write: (each) => written.push(each),
        log: (text) => this.logs.push(text),
      })
        .then((value) => {
          if (store(last)) this.result = { value };
          end();
        })
        .catch(fail);
    });
  }

  #add(message: object): this {
    this.messages.push({ number: (this.#numbers += 1), at: this.now, ...message } as MailboxMessage);
    return this;
  }

  #apply(changes: Changes): void {
    this.check(changes);
    this.entries.push(changes);
    const { values = [], read = [], cancel = [], children = [], votes = [], sends = [] } = changes;
    for (const { value } of values) this.text = JSON.stringify(value);
    this.messages = this.messages.filter((each) => !read.includes(each.number));
    for (const key of cancel) this.children.delete(key);
    for (const { key, ...spec } of [...children, ...votes]) {
      if (this.children.has(key)) throw new Error(`the key ${key} is taken`);
      this.children.set(key, { spec, received: [] });
    }
    for (const send of sends)
      if ('child' in send.to) this.children.get(send.to.child)?.received.push(send.message);
      else this.sends.push(send);
    for (const key of changes.stop ?? []) this.children.delete(key);
  }
}
