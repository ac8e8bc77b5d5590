/**
 * Archiving everything at once changes no effect or answer. Two fleets get the same random requests, with deletions and a restore. One
 * keeps everything in memory. The other archives eagerly, also its idle tasks, compacts its stream, loses its leader, and has read errors and a full stream.
 * `make differential SEEDS=n` runs a further seed for every ten, and `SEED=n` runs one.
 */
import { expect, test } from 'vitest';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { SeededRandom, simulateFleet } from '../../src/simulation/index.ts';
import { fewProbes } from '../simulation/support/idle.ts';
import { eager, eagerlyCold } from './support/eager.ts';
import { randomRequest, shopWith } from './support/random-requests.ts';
import { idleHandlersWith, idleRequest, TURN_MS } from './support/idle-requests.ts';

const FIXED_SEEDS = 2;
const REQUESTS = 80;
const [BACKUP_AT, RESTORE_AT] = [35, 50];
/** After this long, all work that a request has caused is done, and most of it is archived. */
const REST_MS = 4_000;
const ID = /\b[0-9A-Z]{26}\b/g;

const { SEED, FURTHER_SEEDS, FIRST_SEED } = process.env;
const range = (from, length) => Array.from({ length }, (_, i) => from + i);
const further = range(Number(FIRST_SEED ?? FIXED_SEEDS + 1), Math.ceil(Number(FURTHER_SEEDS) / 10));
const seeds = SEED ? [Number(SEED)] : FURTHER_SEEDS ? further : range(1, FIXED_SEEDS);

const workloads = {
  'ended runs': { handlersWith: shopWith, nextRequest: randomRequest, turnMs: 0 },
  'idle tasks': { handlersWith: idleHandlersWith, nextRequest: idleRequest, turnMs: TURN_MS },
};

async function play(seed, { handlersWith, nextRequest, turnMs }, isEager) {
  const simulation = simulateFleet({ seed, patienceMs: 600_000 });
  const ledger = simulation.world.ledger('default');
  const [requests, faults] = [new SeededRandom(seed), simulation.world.random('faults')];
  const [effects, ids, answers, errors] = [new Map(), [], [], []];
  // A full stream evicts archived runs and logs, so a fleet that fills its stream archives no runs and has no long logs.
  const mayFill = turnMs > 0 && seed % 2 === 1;
  const mode = { ...eagerlyCold, ...(!mayFill && eager) };
  const settings = {
    ...fewProbes,
    formatDelayMs: 1,
    valueGraceMs: 10_000,
    ...(isEager && mode),
  };
  const log = { ...silentLog, error: ({ err }) => err && errors.push(err.stack) };
  const join = () =>
    simulation.joinFleet({ id: 'ada', slots: 8, tasks: handlersWith(effects), settings, log });
  const restart = async (meanwhile) => {
    simulation.hostOf('ada').crash();
    await simulation.pass(1_000);
    meanwhile?.();
    await join();
  };
  const fillStream = (contents) => {
    const { bytesMax } = contents ?? {};
    if (bytesMax === undefined) return;
    contents.bytesMax = 1;
    simulation.world.after(turnMs / 3, () => (contents.bytesMax = bytesMax));
  };
  /** Ids differ between the fleets, so they are numbered in the order of their appearance. */
  const numbered = (id) => `#${ids.includes(id) ? ids.indexOf(id) : ids.push(id) - 1}`;
  await join();
  const fleet = await simulation.connectFleet({ timeoutMs: 100_000 });
  let backup;
  for (let i = 0; i < REQUESTS; i += 1) {
    const [turnEnd, before] = [simulation.world.now + turnMs, i === RESTORE_AT ? 0 : effects.size];
    if (i === BACKUP_AT) backup = ledger.backUp();
    if (i === RESTORE_AT) {
      await restart(() => {
        backup.restore();
        effects.clear();
      });
      // The timers that are overdue fire before the next request.
      await simulation.pass(REST_MS);
    }
    if (isEager && faults.next() < 0.2) {
      ledger.failReads(['values']);
      // A new leader cannot even load its directory.
      if (faults.next() < 0.3) await restart();
      simulation.world.after(faults.below(REST_MS), () => ledger.recoverReads());
    }
    if (isEager && mayFill && faults.next() < 0.15) fillStream(ledger.values.contents);
    const { text, make } = nextRequest(requests, ids, mayFill);
    const answer = await make(fleet).catch((error) => error.code ?? String(error));
    await simulation.pass(Math.max(REST_MS, turnEnd - simulation.world.now));
    const caused = [...effects.values()].slice(before).sort();
    answers.push(
      `${i} ${text}: ${JSON.stringify(answer)}, effects: ${caused.join()}`.replaceAll(ID, numbered),
    );
  }
  expect([...errors, ...simulation.report().problems]).toEqual([]);
  const [firstMessage = 0] = ledger.values.contents?.messages.keys() ?? [];
  return { answers, isCompacted: firstMessage > 1 };
}

/** The idle tasks take longest, so they have only one fixed seed. */
const cases = seeds
  .flatMap((seed) => Object.keys(workloads).map((name) => [name, seed]))
  .filter(([name, seed]) => SEED || name !== 'idle tasks' || seed !== FIXED_SEEDS);

test.each(cases)(
  'a fleet that archives everything answers and acts like one that does not: %s, seed %i',
  async (name, seed) => {
    const [inMemory, archiving] = [
      await play(seed, workloads[name], false),
      await play(seed, workloads[name], true),
    ];
    expect(archiving.answers).toEqual(inMemory.answers);
    if (seed <= FIXED_SEEDS) expect(archiving.isCompacted).toBe(true);
  },
);
