/** Checks of joining, heartbeats and leaving. */
import { problem } from '../../domain/base/errors.ts';
import type { Check } from './check.ts';
import { Broken, SHORT_INTERVAL_MS, SILENCE_MS, type Trial } from './trial.ts';

/** Number of heartbeats that a check samples. */
const BEATS = 4;

export const arrivalChecks: readonly Check[] = [
  {
    id: 'K1',
    rule: 'the inbox is open before the join, and silent until it is answered',
    run: async (trial) => {
      await trial.arrival();
      const outcome = await trial.leader.ask(trial.probe(), SILENCE_MS);
      if (outcome.kind === 'noResponders')
        throw new Broken('it had not subscribed to its inbox when its join arrived');
      if (outcome.kind === 'reply')
        throw new Broken(
          'it answered a probe before its join was accepted; another process may hold this id',
        );
    },
  },
  {
    id: 'K2',
    rule: 'a join that gets no reply is repeated, with the same incarnation',
    run: async (trial) => {
      const { value: first } = await trial.arrival();
      const { value: second } = await trial.until('join a second time', () => trial.leader.joins[1]);
      if (second.incarnation !== first.incarnation)
        throw new Broken(`it joined as ${first.incarnation}, then as ${second.incarnation}`);
    },
  },
  {
    id: 'K3',
    rule: 'the first heartbeat comes within one interval',
    isTimed: true,
    run: async (trial) => {
      await trial.fresh();
      const { leader } = trial;
      const joined = leader.joins[0]?.at ?? 0;
      const { at } = await trial.until('beat', () => leader.heartbeats[0]);
      const ms = Math.round(at - joined);
      if (ms > leader.intervalMs * 1.25)
        throw new Broken(`it came ${ms} ms after the join; the interval is ${leader.intervalMs} ms`);
    },
  },
  {
    id: 'K4',
    rule: 'a new interval is followed',
    isTimed: true,
    run: async (trial) => {
      await trial.fresh();
      const { leader } = trial;
      await trial.heartbeats(1);
      leader.directInterval(SHORT_INTERVAL_MS);
      await trial.heartbeats(2);
      const sent = leader.heartbeats.at(-1)?.value.intervalMs;
      if (sent !== SHORT_INTERVAL_MS)
        throw new Broken(
          `the heartbeat interval was set to ${SHORT_INTERVAL_MS} ms, but it reports intervalMs ${sent}`,
        );
      await trial.heartbeats(BEATS);
      const [first, last] = [leader.heartbeats.at(-1 - BEATS), leader.heartbeats.at(-1)];
      const ms = Math.round(((last?.at ?? 0) - (first?.at ?? 0)) / BEATS);
      if (ms > 2 * SHORT_INTERVAL_MS)
        throw new Broken(
          `the heartbeat interval was set to ${SHORT_INTERVAL_MS} ms, but it sends one every ${ms} ms`,
        );
    },
  },
  {
    id: 'K5',
    rule: '`number` always grows',
    run: async (trial) => {
      await trial.joined();
      await trial.heartbeats(BEATS);
      checkNumbers(trial);
    },
  },
];

export const endingChecks: readonly Check[] = [
  {
    id: 'K18',
    rule: 'it rejoins if the leader does not know it',
    run: async (trial) => {
      await trial.joined();
      const { leader } = trial;
      await joinsAgain(trial, () => leader.tell(trial.work({ isUnknown: true })));
      const given = trial.assignment('echo', 'again');
      await joinsAgain(trial, async () => {
        leader.manner.report = () => ({ problem: problem('NOT_A_MEMBER', 'join first') });
        await trial.send({ assign: [given] });
        await trial.outcome(given);
      });
      // A real leader refuses reports until the join, and an agent may resend its results before it joins.
      leader.beFriendly();
      const before = trial.outcomes(given).length;
      await trial.until('resend the refused report', () => trial.outcomes(given).length > before);
      await trial.heartbeats(1);
      checkNumbers(trial);
    },
  },
  {
    id: 'K19',
    rule: 'it exits when another process replaces it',
    run: async (trial) => {
      await trial.joined();
      const { leader } = trial;
      leader.manner.join = () => ({ problem: problem('ID_TAKEN', 'this id is held by another incarnation') });
      leader.tell(trial.work({ isUnknown: true }));
      await trial.until('join again', () => leader.joins.length > 1);
      await trial.soon('end', () => trial.process.end !== null);
    },
  },
  {
    id: 'K20',
    rule: 'at SIGTERM it drains, finishes, leaves, and exits with 0',
    run: async (trial) => {
      await trial.fresh();
      const { leader } = trial;
      const given = trial.assignment('slow', { ms: 1_000 });
      await trial.send({ assign: [given] });
      trial.process.terminate();
      const sent = (kind: string) => leader.joins.find(({ value }) => value.kind === kind);
      await trial.until('say drain', () => sent('drain'));
      const outcome = await trial.outcome(given);
      const leave = await trial.until('say leave', () => sent('leave'));
      if (leave.at < outcome.at) throw new Broken('it left before reporting its running task');
      const { code, how } = await trial.until('end', () => trial.process.end ?? false);
      if (code !== 0) throw new Broken(how);
    },
  },
];

/** Runs `after`, then requires the agent to rejoin with the same incarnation. */
async function joinsAgain(trial: Trial, after: () => void | Promise<void>): Promise<void> {
  const { joins } = trial.leader;
  const before = joins.length;
  await after();
  const { value } = await trial.until('join again', () => joins[before]);
  if (value.incarnation !== trial.join.incarnation)
    throw new Broken(`it joined as ${trial.join.incarnation}, then as ${value.incarnation}`);
}

/** A leader treats a heartbeat whose number does not increase as a delayed one. */
function checkNumbers({ leader }: Trial): void {
  const numbers = leader.heartbeats.flatMap(({ value }) => value.number ?? []);
  numbers.forEach((number, i) => {
    const before = numbers[i - 1];
    if (before !== undefined && number <= before)
      throw new Broken(`heartbeat ${number} came after heartbeat ${before}`);
  });
}
