/** Generates random workflows. Each construct appears only in places where the guide says what it means. */
import type { SeededRandom } from '../../../src/simulation/index.ts';
import { changesCode, mayBeRefused, variesByAttempt, type Feature } from './features.ts';
import { LAST_SLEEP, type Leaf, type Node, type Program, type Step } from './programs.ts';

interface Options {
  readonly random: SeededRandom;
  readonly features: readonly Feature[];
  /** Scales the durations. */
  readonly unitMs: number;
  readonly mayCancel: boolean;
}

interface Place {
  /** It is inside a combinator. */
  readonly isBeside: boolean;
  /** Its speed can decide a race, or which failure `all` throws. */
  readonly isRacing: boolean;
  readonly isCleanup: boolean;
}

const TOP: Place = { isBeside: false, isRacing: false, isCleanup: false };
const KINDS = [
  'sequence',
  'sequence',
  'all',
  'allSettled',
  'race',
  'any',
  'select',
  'loop',
  'if',
  'try',
  'try',
] as const;
/** Far below the ten seconds that running steps get after a failure, and the time that a replay waits for I/O outside steps. */
const SHORT_MS = 600;

const sequence = (...nodes: Node[]): Node => ({ kind: 'sequence', nodes });
const change = (before: Node, after: Node): Node => ({ kind: 'change', before, after });
const caught = (body: Node, handler: Node, rethrows = false): Node => ({
  kind: 'try',
  body,
  handler,
  rethrows,
  finalizer: null,
});
const NOTHING = sequence();

export class ProgramGenerator {
  readonly #options: Options;
  readonly #cancelAt: number | null;
  readonly #sharesState: boolean;
  #messages: { type: string; at: number }[] = [];
  #sharedType = 'shared';
  #names = 0;
  #groups = 0;

  constructor(options: Options) {
    this.#options = options;
    const varies = variesByAttempt(options.features);
    const isCancelled = this.#has('cancel') || (options.mayCancel && !varies && this.#chance(0.3));
    this.#cancelAt = isCancelled ? this.#time(this.#has('cancel') ? this.#oneOf([1, 4]) : 5) : null;
    this.#sharesState = !varies && (isCancelled || !this.#uses('save', 0.5));
  }

  program(): Program {
    if (!this.#has('continue')) return this.#program(this.#options.features.length === 0 ? 3 : 2, null);
    const successor = this.#program(1, null);
    this.#messages = [];
    this.#sharedType = 'shared-by-first';
    return this.#program(1, successor);
  }

  #program(depth: number, successor: Program | null): Program {
    const { features } = this.#options;
    const nodes = [
      // It comes first, so that no loser of an earlier race goes on while the failure is on its way out.
      ...(this.#has('outages') ? [this.#outage()] : []),
      ...(this.#uses('cancel', 0.5) ? [this.#branchesWithCleanup()] : []),
      caught(this.#node(depth, TOP), this.#node(0, TOP)),
    ];
    const second = this.#node(Math.min(depth, 2), TOP);
    if (this.#sharesState) nodes.push(second);
    else
      nodes.push(
        caught(second, NOTHING),
        { kind: 'sleep', name: LAST_SLEEP, ms: this.#time(4) },
        this.#shortStep(),
      );
    if (successor !== null) nodes.push(this.#reliableStep());
    return {
      features,
      root: sequence(...nodes),
      messages: this.#messages.sort((a, b) => a.at - b.at),
      cancelAt: this.#cancelAt,
      throws: this.#chance(0.3),
      sharesState: this.#sharesState,
      changesAtAttempt: changesCode(features) ? 2 + this.#below(6) : null,
      successor,
    };
  }

  #node(depth: number, place: Place): Node {
    if (depth === 0 || this.#chance(0.15)) return this.#statement(place);
    const racing = { ...place, isBeside: true, isRacing: true };
    if (this.#uses('limiters', 0.3))
      return this.#limited(this.#several(() => this.#node(Math.max(0, depth - 2), racing), 3));
    const kind = this.#oneOf(KINDS);
    const inner = () => this.#node(depth - 1, place);
    switch (kind) {
      case 'sequence':
        return sequence(...this.#several(inner));
      case 'select':
        return { kind, name: this.#groupName(kind), nodes: this.#several(() => this.#leaf(racing)) };
      case 'loop':
        return { kind, step: this.#step(place), times: 2 + this.#below(2) };
      case 'if':
        return { kind, even: inner(), odd: inner() };
      case 'try': {
        const finalizer = this.#chance(0.4) ? this.#node(depth - 1, { ...place, isCleanup: true }) : null;
        return {
          kind,
          body: inner(),
          handler: this.#chance(0.8) ? inner() : null,
          rethrows: this.#chance(0.3),
          finalizer,
        };
      }
      default: {
        const branch = kind === 'allSettled' ? { ...place, isBeside: true } : racing;
        return this.#group(
          kind,
          this.#several(() => this.#node(depth - 1, branch)),
        );
      }
    }
  }

  /**
   * A leaf, or a construct of a feature. Timers, saves and changed code come before a leaf, never last in a branch. A race is then
   * decided by ends that Conclave has seen, and only a `deadline` is not.
   */
  #statement(place: Place): Node {
    const isRefusable = mayBeRefused(this.#options.features, 'lenient');
    if (this.#uses('inner', 0.25)) return this.#outerStep(place);
    if (this.#uses('helpers', 0.15)) return this.#repeatedHelper();
    if (isRefusable && this.#chance(0.2)) return this.#deadline();
    const leaf = this.#leaf(place);
    // The step stores any failure that came before it, which a save does not.
    if (!place.isBeside && this.#uses('save', 0.8))
      return sequence(
        this.#shortStep(),
        { kind: 'save', name: 'progress', isAwaited: !this.#sharesState },
        leaf,
      );
    if (this.#sharesState || place.isRacing !== isRefusable || this.#chance(0.5)) return leaf;
    return sequence(this.#variation(), leaf);
  }

  /** Code that differs between attempts, in its timing or its text. */
  #variation(): Node {
    if (this.#has('timers')) return this.#timer(SHORT_MS);
    if (this.#has('timeouts')) return this.#timer(6_000);
    if (this.#has('add') || this.#has('add-in-race')) return this.#addition();
    const [first, second] = [this.#shortStep(), this.#reliableStep()];
    // The guide lets a replay fail if the step that followed a stored failure is gone, so an unchanged step comes first.
    const changed = (before: Node, after: Node) => sequence(this.#shortStep(), change(before, after));
    if (this.#has('remove') || this.#has('remove-in-race'))
      return this.#chance(0.5)
        ? changed(first, NOTHING)
        : changed(this.#group('all', [first, second]), this.#oneOf([first, second]));
    if (this.#has('reorder'))
      return this.#chance(0.7)
        ? changed(sequence(first, second), sequence(second, first))
        : changed(this.#group('all', [first, second]), this.#group('all', [second, first]));
    if (!this.#has('resize')) return NOTHING;
    const pool = this.#limited([first, second, ...this.#several(() => this.#shortStep())]);
    const wider = { ...pool, width: pool.width + 1 + this.#below(2) };
    return this.#chance(0.7) ? changed(wider, pool) : changed(pool, wider);
  }

  #addition(): Node {
    const added = this.#reliableLeaf();
    if (this.#chance(0.5)) return change(NOTHING, added);
    const kept = this.#shortStep();
    if (this.#chance(0.4)) return change(kept, this.#group('all', [added, kept]));
    return caught({ ...kept, failingTries: 1, ...this.#errorClass() }, change(NOTHING, added));
  }

  #deadline(): Node {
    const awaited = this.#chance(0.5) ? this.#receive(this.#name('receive'), true) : this.#reliableLeaf();
    const rest = {
      kind: 'deadline',
      name: this.#groupName('deadline'),
      met: this.#shortStep(),
      missed: this.#shortStep(),
    } as const;
    if (this.#has('timeouts')) return { ...rest, work: awaited, limit: this.#timer(8_000) };
    const isAppended = this.#has('add-in-race') && this.#chance(0.3);
    const work = isAppended
      ? sequence(awaited, change(NOTHING, this.#reliableLeaf()))
      : sequence(this.#variation(), awaited);
    return { ...rest, work, limit: this.#sleep() };
  }

  #outage(): Node {
    const failing = { ...this.#shortStep(), hasOutage: true };
    if (this.#chance(0.25)) return caught(failing, { kind: 'save', name: 'trouble', isAwaited: true }, true);
    const steps = this.#several(() => this.#shortStep(), 3);
    return this.#limited(steps.toSpliced(this.#below(steps.length), 0, failing));
  }

  /** A cancellation is likely to find one branch in a wait, and the other in a step. */
  #branchesWithCleanup(): Node {
    const wait = this.#chance(0.5) ? this.#sleep() : this.#call(this.#name('call'));
    const steps = sequence(
      this.#reliableStep(this.#time(4)),
      ...this.#several(() => this.#shortStep(), this.#below(2)),
    );
    const both = this.#group(this.#oneOf(['all', 'all', 'allSettled']), [wait, steps]);
    return caught(both, { ...this.#reliableStep(), isCleanup: this.#chance(0.5) });
  }

  #outerStep(place: Place): Step {
    const inner = (depth: number): Node => {
      if (depth === 0 || this.#chance(0.3))
        return { ...this.#shortStep(), failingTries: Number(this.#chance(0.15)), ...this.#errorClass() };
      const kind = this.#oneOf(['race', 'race', 'any', 'all', 'sequence']);
      const nodes = [inner(depth - 1), inner(0)];
      return kind === 'sequence' ? sequence(...nodes) : this.#group(kind, nodes);
    };
    const body = sequence(caught(inner(2), NOTHING), { kind: 'if', even: inner(0), odd: inner(0) });
    const retries = this.#cancelAt === null ? this.#below(3) : 0;
    return {
      ...this.#shortStep(),
      isCleanup: place.isCleanup,
      body,
      retries,
      failingTries: this.#below(retries + 2),
      failsEarly: this.#chance(0.3),
    };
  }

  #repeatedHelper(): Node {
    const body = this.#shortStep();
    const turn = () => {
      const retries = this.#cancelAt === null ? this.#below(2) : 0;
      const outer = { ...this.#shortStep(), body, retries, failingTries: retries };
      return this.#chance(0.6) ? sequence(outer, this.#sleep()) : outer;
    };
    return sequence(...this.#several(turn));
  }

  #leaf(place: Place): Leaf {
    for (const kind of ['start', 'send'] as const)
      if (this.#uses(kind, 0.2)) return { kind, name: this.#name(kind) };
    const kind = this.#oneOf(['step', 'step', 'step', 'sleep', 'call', 'receive']);
    if (kind === 'step') return this.#step(place);
    if (kind === 'sleep') return this.#sleep();
    return kind === 'call' ? this.#call(this.#name(kind)) : this.#receive(this.#name(kind), place.isBeside);
  }

  #step({ isCleanup }: Place): Step {
    return {
      ...this.#reliableStep(),
      failingTries: this.#chance(0.3) ? 1 + this.#below(3) : 0,
      retries: this.#cancelAt === null && this.#chance(0.25) ? 1 + this.#below(2) : 0,
      isCleanup,
      ...this.#errorClass(),
    };
  }

  #errorClass(): Pick<Step, 'errorClass'> {
    return this.#has('errors') ? { errorClass: this.#oneOf(['listed', 'unlisted', 'unlisted']) } : {};
  }

  #reliableStep(ms = this.#chance(0.3) ? 0 : this.#time(2)): Step {
    return { kind: 'step', name: this.#name('step'), ms, failingTries: 0, retries: 0, isCleanup: false };
  }

  #shortStep(): Step {
    return this.#reliableStep(this.#chance(0.3) ? 0 : this.#below(SHORT_MS));
  }

  #reliableLeaf(): Leaf {
    const kind = this.#oneOf(['step', 'call', 'sleep']);
    if (kind === 'call') return { kind, name: this.#name(kind), ms: this.#time(2), fails: false, levels: 0 };
    return kind === 'sleep' ? this.#sleep() : this.#reliableStep(this.#oneOf([0, SHORT_MS, 7_000]));
  }

  #sleep(): Leaf {
    return { kind: 'sleep', name: this.#name('sleep'), ms: this.#time(3) };
  }

  #timer(msMax: number): Leaf {
    return { kind: 'timer', name: this.#name('timer'), ms: 1 + this.#below(msMax) };
  }

  #call(name: string): Leaf {
    return {
      kind: 'call',
      name,
      ms: this.#time(2),
      fails: this.#chance(0.25),
      levels: this.#has('cancel') ? this.#below(3) : 0,
    };
  }

  #receive(name: string, isBeside: boolean): Leaf {
    // Receives that can be open together would rightly be refused if they shared a type.
    const type = isBeside ? name : this.#sharedType;
    const timeoutMs = this.#chance(0.5) ? this.#time(3) : undefined;
    this.#messages.push({ type, at: this.#time(8) });
    return { kind: 'receive', name, type, timeoutMs };
  }

  #limited(nodes: Node[]): Node & { kind: 'limit' | 'pool' } {
    const kind = this.#oneOf(['limit', 'pool']);
    return { kind, name: this.#groupName(kind), width: 1 + this.#below(2), nodes };
  }

  #group(kind: 'all' | 'allSettled' | 'race' | 'any', nodes: Node[]): Node {
    return { kind, name: this.#groupName(kind), nodes };
  }

  #name(kind: string): string {
    return `${kind}-${(this.#names += 1)}`;
  }

  #groupName(kind: string): string {
    return `${kind}-${(this.#groups += 1)}`;
  }

  #has(feature: Feature): boolean {
    return this.#options.features.includes(feature);
  }

  /** A feature that is off draws no random number, so a new feature leaves the programs without features as they are. */
  #uses(feature: Feature, share: number): boolean {
    return this.#has(feature) && this.#chance(share);
  }

  #several<T>(make: () => T, least = 2): T[] {
    return Array.from({ length: least + this.#below(2) }, make);
  }

  #oneOf<const T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)]!;
  }

  #time(units: number): number {
    return Math.ceil(this.#options.unitMs * (0.1 + this.#options.random.next() * units));
  }

  #chance(share: number): boolean {
    return this.#options.random.next() < share;
  }

  #below(count: number): number {
    return this.#options.random.below(count);
  }
}
