/** The outcomes of appends on a simulated ledger: ledger rules 2 to 5 in docs/internals/design.md. */
import { expect, test } from 'vitest';
import type { Ledger } from '../../../src/ports.ts';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { Appender, type WriteOutcome } from '../../../src/runtime/ledger/appender.ts';
import { SimulatedWorld } from '../../../src/simulation/index.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

function writerOn(world: SimulatedWorld, host: string): Appender {
  const appender = new Appender({
    ...world.host(host).ports('default'),
    settings: defaultSettings,
    log: silentLog,
    onBroken: (error) => {
      throw error;
    },
  });
  appender.wake();
  return appender;
}

/** Appends, and advances time until the outcome is known. */
function write(world: SimulatedWorld, appender: Appender, text: string, slot: number): WriteOutcome {
  let outcome: WriteOutcome | null = null;
  appender.write(bytes(text), slot, (known) => {
    outcome = known;
  });
  world.runUntil(() => outcome !== null, { withinMs: 30_000 });
  return outcome as unknown as WriteOutcome;
}

function stored(world: SimulatedWorld): string[] {
  return world.ledger('default').entries.map(({ data }) => new TextDecoder().decode(data));
}

test('an append at a free sequence is committed', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const appender = writerOn(world, 'a');
  expect(write(world, appender, 'one', 1)).toBe('committed');
  expect(write(world, appender, 'two', 2)).toBe('committed');
  expect(stored(world)).toEqual(['one', 'two']);
});

test('an append with a lost acknowledgement is committed exactly once', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const appender = writerOn(world, 'a');
  expect(write(world, appender, 'one', 1)).toBe('committed');
  world.ledger('default').swallowNextAck();
  expect(write(world, appender, 'two', 2)).toBe('committed');
  expect(write(world, appender, 'three', 3)).toBe('committed');
  expect(stored(world)).toEqual(['one', 'two', 'three']);
});

test('a sequence that holds different bytes is foreign, even at equal length', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const [mine, theirs] = [writerOn(world, 'a'), writerOn(world, 'b')];
  expect(write(world, theirs, 'AAA', 1)).toBe('committed');
  expect(write(world, mine, 'BBB', 1)).toBe('foreign');
  expect(stored(world)).toEqual(['AAA']);
});

test('identical bytes from another process count as our own append', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const [mine, theirs] = [writerOn(world, 'a'), writerOn(world, 'b')];
  expect(write(world, theirs, 'same', 1)).toBe('committed');
  expect(write(world, mine, 'same', 1)).toBe('committed');
  expect(stored(world)).toEqual(['same']);
});

test('a purged sequence is foreign', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const appender = writerOn(world, 'a');
  for (const [i, text] of ['one', 'two', 'three'].entries()) write(world, appender, text, i + 1);
  world.ledger('default').purgeBelow(3);
  expect(write(world, appender, 'two', 2)).toBe('foreign');
});

test('waits for a late append, and sends nothing else meanwhile', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const appender = writerOn(world, 'a');
  expect(write(world, appender, 'one', 1)).toBe('committed');
  world.ledger('default').holdNextAppend();
  expect(write(world, appender, 'two', 2)).toBe('committed');
  world.ledger('default').releaseHeld();
  world.runFor(10_000);
  expect(stored(world)).toEqual(['one', 'two']);
});

test('an append whose outcome stays unknown past the deadline is unresolved', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const appender = writerOn(world, 'a');
  expect(write(world, appender, 'one', 1)).toBe('committed');
  world.ledger('default').failOver(60_000);
  expect(write(world, appender, 'two', 2)).toBe('unresolved');
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'each sequence gets one content under every ledger fault (seed %i)',
  (seed) => {
    const faults = {
      ackLost: 0.2,
      appendLost: 0.1,
      appendDelayed: 0.1,
      commitDies: 0.05,
      ackRepeated: 0.1,
      notStored: 0.1,
    };
    const world = new SimulatedWorld({ seed, faults });
    const writers = [writerOn(world, 'a'), writerOn(world, 'b')];
    for (let slot = 1; slot <= 20; slot++) {
      const outcomes = writers.map((appender, i) => {
        const known: { outcome: WriteOutcome | null } = { outcome: null };
        appender.write(bytes(`${slot} of ${i}`), slot, (outcome) => {
          known.outcome = outcome;
        });
        return known;
      });
      world.runUntil(() => outcomes.every(({ outcome }) => outcome !== null), { withinMs: 60_000 });
      world.runFor(30_000);
      const content = stored(world)[slot - 1];
      if (content === undefined) break;
      outcomes.forEach(({ outcome }, i) => {
        const isMine = content === `${slot} of ${i}`;
        expect(outcome === 'committed' ? isMine : true).toBe(true);
        expect(outcome === 'foreign' ? isMine : false).toBe(false);
      });
    }
  },
);

test("on a replicated stream, an append waits out the stream's fail-over", () => {
  for (const [ledgerReplicas, patienceMs] of [
    [1, 2.5 * defaultSettings.appendTimeoutMs],
    [3, defaultSettings.appendResignReplicatedMs],
  ] as const) {
    const world = new SimulatedWorld({ seed: 1, ledgerReplicas });
    const appender = writerOn(world, 'a');
    expect(write(world, appender, 'one', 1)).toBe('committed');
    world.host('a').cut();
    let outcome: WriteOutcome | null = null;
    appender.write(bytes('two'), 2, (known) => {
      outcome = known;
    });
    world.runFor(patienceMs - 100);
    expect(outcome).toBeNull();
    world.runFor(200);
    expect(outcome).toBe('unresolved');
  }
});

/** A appender, and how many connections it has had. */
function countedOn(world: SimulatedWorld) {
  const ports = world.host('a').ports('default');
  const count = { opened: 0 };
  const ledger: Ledger = {
    broker: null,
    trouble: null,
    follow: (from, follower) => ports.ledger.follow(from, follower),
    connect: (done) => {
      ports.ledger.connect((outcome) => {
        if (outcome.kind === 'opened') count.opened += 1;
        done(outcome);
      });
    },
  };
  const onBroken = (error: Error): void => {
    throw error;
  };
  const appender = new Appender({ ...ports, ledger, settings: defaultSettings, log: silentLog, onBroken });
  appender.wake();
  return { appender, count };
}

test('an unanswered append is retried on a new connection', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const { appender, count } = countedOn(world);
  expect(write(world, appender, 'one', 1)).toBe('committed');
  expect(count.opened).toBe(1);
  world.ledger('default').swallowNextAck();
  expect(write(world, appender, 'two', 2)).toBe('committed');
  expect(count.opened).toBe(2);
});

test('time without a connection is not measured by the wall clock', () => {
  const world = new SimulatedWorld({ seed: 1 });
  const appender = writerOn(world, 'a');
  expect(write(world, appender, 'one', 1)).toBe('committed');
  world.host('a').cut();
  world.runFor(6_000);
  const before = appender.disconnectedMs();
  expect(before).toBeGreaterThan(0);
  world.host('a').skewWall(3_600_000);
  expect(appender.disconnectedMs()).toBe(before);
});

test('resting and waking during a reconnect delay opens only one connection', async () => {
  const world = new SimulatedWorld({ seed: 1 });
  world.setFaults({ connectUnavailable: 1 });
  const { appender, count } = countedOn(world);
  await world.advance(60);
  world.setFaults({});
  appender.rest();
  appender.wake();
  await world.advance(5_000);
  expect([count.opened, appender.disconnectedMs()]).toEqual([1, 0]);
});
