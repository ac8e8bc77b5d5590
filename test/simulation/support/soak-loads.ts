/**
 * Steady loads for the soak test. Each is given at full size, and runs with its counts and rates divided like the fleet's limits. The
 * sizes of single values stay, apart from those of uploads. What each load keeps in a week stays below the share at which anything is dropped.
 */
import { assign, createMachine } from 'xstate';
import { defineTask, type Fleet } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import type { SeededRandom } from '../../../src/simulation/index.ts';

export interface Stage {
  readonly fleet: Fleet;
  readonly random: SeededRandom;
  /** By how much counts and rates are divided. */
  readonly divisor: number;
  /** The size of the value stream. */
  readonly streamBytes: number;
}

/** One kind of traffic. */
export interface Traffic {
  /** Creates what lives for the whole run. */
  prepare(): Promise<void>;
  readonly callsPerSecond: number;
  /** Makes one call, and returns the bytes of data that it changes or adds. */
  call(): Promise<number>;
}

const STATE_BYTES = 10_000;
const [QUESTION_BYTES, ANSWER_BYTES, TURNS] = [200, 1_000, 20];
/** Above the `payloadBytesMax` of the scaled fleet. */
const UPLOAD_BYTES = 12_000;

function textOf(bytes: number, random: SeededRandom): string {
  return Array.from({ length: bytes / 5 }, () =>
    random
      .below(36 ** 5)
      .toString(36)
      .padStart(5, '0'),
  ).join('');
}

/** The same text for the same number, and not one that repeats itself. */
function fillerOf(bytes: number, seed: number): string {
  let word = seed + 1;
  return Array.from({ length: bytes / 5 }, () =>
    (word = (word * 48_271) % 60_466_169).toString(36).padStart(5, '0'),
  ).join('');
}

const cartMachine = createMachine({
  context: ({ input }) => ({ items: fillerOf(STATE_BYTES, input as number), views: 0 }),
  on: { view: { actions: assign({ views: ({ context }) => context.views + 1 }) } },
});
const cart = defineMachine('cart', cartMachine, { defaults: { keepHistory: false } });
const recordedCart = defineMachine('recorded-cart', cartMachine);
const conversation = defineTask('conversation', { defaults: { keepMs: 12 * 3_600_000 } });

export const soakHandlers = [
  cart.handle(),
  recordedCart.handle(),
  conversation.handle(async (_, { receive, step }) => {
    for (let turn = 0; turn < TURNS; turn += 1) {
      await receive(`question ${turn}`);
      await step(`answer ${turn}`, () => fillerOf(ANSWER_BYTES, turn));
    }
  }),
  defineTask('review').handle((_, { receive }) => receive('verdict')),
  defineTask('scan').handle(({ payload }) => String(payload).length),
];

/** With a `skew` of 1 every instance is as likely. With 4, a tenth of them get more than half of the events. */
export function actors(
  { fleet, random, divisor }: Stage,
  all: number,
  perSecond: number,
  { skew = 1, keepsHistory = false } = {},
): Traffic {
  const views = Array.from({ length: Math.ceil(all / divisor) }, () => 0);
  const event = { type: 'view' };
  const view = async (i: number, options = {}): Promise<number> => {
    const answered = views[i] ?? 0;
    const { context } = await fleet
      .named(keepsHistory ? recordedCart : cart, `cart-${i}`)
      .request(event, options);
    views[i] = (views[i] ?? 0) + 1;
    if (context.views <= answered || context.items.length !== STATE_BYTES)
      throw new TypeError(`cart-${i} has ${context.views} views after ${answered + 1} answers`);
    return JSON.stringify(event).length;
  };
  return {
    prepare: async () => {
      for (const i of views.keys()) await view(i, { orStart: i });
    },
    callsPerSecond: perSecond / divisor,
    call: () => view(Math.floor(views.length * random.next() ** skew)),
  };
}

/** One that has had its turns ends, and the next message starts another. */
function conversations({ fleet, random, divisor }: Stage, open: number, perSecond: number): Traffic {
  return {
    prepare: () => Promise.resolve(),
    callsPerSecond: perSecond / divisor,
    call: async () => {
      const name = `user-${random.below(Math.ceil(open / divisor))}`;
      await fleet.named(conversation, name).send(textOf(QUESTION_BYTES, random), { orStart: null });
      return QUESTION_BYTES + ANSWER_BYTES;
    },
  };
}

/** Both shares are of the stream: what documents keep for ever, and what is uploaded each hour and not kept. */
function uploads({ fleet, random, streamBytes }: Stage, keptShare: number, hourlyShare: number): Traffic {
  return {
    prepare: async () => {
      for (let bytes = 0; bytes < keptShare * streamBytes; bytes += UPLOAD_BYTES)
        await fleet.submit({ type: 'review', payload: textOf(UPLOAD_BYTES, random) });
    },
    callsPerSecond: (hourlyShare * streamBytes) / UPLOAD_BYTES / 3_600,
    call: async () => {
      await fleet.submit({ type: 'scan', payload: textOf(UPLOAD_BYTES, random), keepMs: 60_000 });
      return UPLOAD_BYTES;
    },
  };
}

export const soakLoads = {
  even: (stage) => [actors(stage, 64_000, 200)],
  skewed: (stage) => [actors(stage, 64_000, 200, { skew: 4 })],
  conversations: (stage) => [conversations(stage, 32_000, 10)],
  uploads: (stage) => [uploads(stage, 0.5, 0.01)],
  'fast-uploads': (stage) => [uploads(stage, 0.2, 0.05)],
  mix: (stage) => [
    actors(stage, 24_000, 30, { skew: 2 }),
    actors(stage, 8_000, 10, { skew: 2, keepsHistory: true }),
    conversations(stage, 8_000, 2),
    uploads(stage, 0.1, 0.01),
  ],
} satisfies Record<string, (stage: Stage) => Traffic[]>;

export type SoakLoad = (stage: Stage) => Traffic[];
