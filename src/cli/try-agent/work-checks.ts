/** Checks of accepting, running and reporting work, and of voting. */
import { isDeepStrictEqual } from 'node:util';
import type { Check } from './check.ts';
import { LEADER_TERM } from './scripted-leader.ts';
import { Broken, SILENCE_MS, type GivenAttempt, type Trial } from './trial.ts';

/** Longer than any check, so that such a task ends only by being stopped. */
const ENDLESS = { ms: 600_000 };
const PROBES = 5;
const PROBE_MS = 500;
/** Limit on tasks assigned at once. */
const TOGETHER_MAX = 8;
/** Number of heartbeats that may omit an attempt before a leader considers it lost. */
const MISSING_MAX = 2;

export const workChecks: readonly Check[] = [
  {
    id: 'K6',
    rule: `work and probes are answered within ${PROBE_MS} ms, also while it works`,
    isTimed: true,
    run: async (trial) => {
      await trial.joined();
      const { leader } = trial;
      const given = trial.assignment('slow', { ms: 1_000 });
      const begun = await leader.ask(trial.work({ assign: [given] }), PROBE_MS);
      if (begun.kind !== 'reply') throw new Broken('it did not reply before it ran `slow`');
      for (let i = 0; i < PROBES; i += 1) {
        const outcome = await leader.ask(trial.probe(), PROBE_MS);
        if (outcome.kind !== 'reply') throw new Broken('it did not reply while it ran `slow`');
        await new Promise((resolve) => setTimeout(resolve, PROBE_MS / PROBES));
      }
      await trial.outcome(given);
    },
  },
  {
    id: 'K7',
    rule: '`echo` returns Unicode and 2^53−1 intact',
    run: async (trial) => {
      await trial.joined();
      const payload = {
        text: 'zażółć 漢字 🚀',
        largest: Number.MAX_SAFE_INTEGER,
        none: null,
        list: [0.1, -1],
      };
      const given = trial.assignment('echo', payload);
      await trial.send({ assign: [given] });
      const { value } = await trial.outcome(given);
      if (value.kind !== 'completed') throw new Broken(`it reported ${value.kind}`);
      if (!isDeepStrictEqual(value.result, payload))
        throw new Broken(
          `it was given ${JSON.stringify(payload)} and returned ${JSON.stringify(value.result)}`,
        );
    },
  },
  {
    id: 'K8',
    rule: 'the same work, sent twice, runs once',
    run: async (trial) => {
      await trial.joined();
      const given = trial.assignment('slow', { ms: 300 });
      await trial.send({ assign: [given] });
      await trial.send({ assign: [given] });
      await trial.outcome(given);
      await trial.send({ assign: [given] });
      await trial.catchUp();
      await trial.heartbeats(MISSING_MAX);
      if (trial.outcomes(given).length > 1 || isListed(trial, given))
        throw new Broken(`it ran ${given.id} again, whose outcome is recorded`);
    },
  },
  {
    id: 'K9',
    rule: 'work for another incarnation gets no reply, and is not run',
    run: async (trial) => {
      await trial.joined();
      const given = trial.assignment('echo', 'for another');
      const work = trial.work({ to: 'another', assign: [given] });
      const outcome = await trial.leader.ask(work, SILENCE_MS);
      if (outcome.kind === 'reply') throw new Broken('it answered work for the incarnation "another"');
      await checkNotRun(trial, given);
    },
  },
  {
    id: 'K10',
    rule: 'work of a lower term is answered, and not run',
    run: async (trial) => {
      await trial.joined();
      const given = trial.assignment('echo', 'of the past');
      await trial.send({ term: LEADER_TERM - 1, assign: [given] });
      await checkNotRun(trial, given);
    },
  },
  {
    id: 'K11',
    rule: 'it runs as many tasks at once as it has `slots`',
    isTimed: true,
    run: async (trial) => {
      await trial.joined();
      const ms = 500;
      const count = Math.min(trial.join.profile.slots, TOGETHER_MAX);
      const assign = Array.from({ length: count }, () => trial.assignment('slow', { ms }));
      await trial.send({ assign });
      const ends = [];
      for (const given of assign) ends.push((await trial.outcome(given)).at);
      const apart = Math.round(Math.max(...ends) - Math.min(...ends));
      if (apart > ms / 2)
        throw new Broken(`${count} tasks of ${ms} ms that began together ended ${apart} ms apart`);
    },
  },
  {
    id: 'K12',
    rule: 'heartbeats list an attempt until its outcome is recorded',
    run: async (trial) => {
      await trial.joined();
      const { leader } = trial;
      leader.manner.report = ({ reports }) =>
        reports.every(({ kind }) => kind === 'started') ? leader.recorded(reports.length) : null;
      const given = trial.assignment('slow', { ms: 3 * leader.intervalMs });
      await trial.send({ assign: [given] });
      const first = leader.heartbeats.length;
      await trial.outcome(given);
      await trial.heartbeats(MISSING_MAX + 1);
      const lacks = leader.heartbeats
        .slice(first)
        .map(({ value }) => value.reportsPending === 0 && !value.running.some((each) => isSame(each, given)));
      if (lacks.some((isLacking, i) => isLacking && lacks[i + 1] === true))
        throw new Broken(`two heartbeats neither listed ${given.id} nor said that a report is pending`);
      leader.beFriendly();
      const before = trial.outcomes(given).length;
      await trial.until('report the outcome again', () => trial.outcomes(given).length > before);
      await trial.soon('stop listing the recorded attempt', () => !isListed(trial, given));
    },
  },
  {
    id: 'K13',
    rule: 'a report that gets no reply is repeated, unchanged',
    run: async (trial) => {
      await trial.joined();
      trial.leader.manner.report = ({ reports }) => {
        if (reports.every(({ kind }) => kind === 'started')) return trial.leader.recorded(reports.length);
        trial.leader.beFriendly();
        return null;
      };
      const given = trial.assignment('echo', 'once more');
      await trial.send({ assign: [given] });
      const { value: first } = await trial.outcome(given);
      const { value: second } = await trial.until('repeat its report', () => trial.outcomes(given)[1]);
      if (!isDeepStrictEqual(first, second))
        throw new Broken(`it reported ${JSON.stringify(first)}, then ${JSON.stringify(second)}`);
    },
  },
  {
    id: 'K14',
    rule: 'a report that is answered with `stale` stops its handler',
    run: async (trial) => {
      await trial.joined();
      const { leader } = trial;
      const given = trial.assignment('slow', ENDLESS);
      leader.manner.report = ({ reports }) => leader.recorded(reports.length, 'stale');
      await trial.send({ assign: [{ ...given, isTimed: true }] });
      const isStart = ({ value }: { value: { kind: string } & GivenAttempt }): boolean =>
        value.kind === 'started' && isSame(value, given);
      await trial.until('report `started` at once, as isTimed asks', () => leader.reports.some(isStart));
      await trial.heartbeats(1);
      await trial.soon('stop', () => !isListed(trial, given));
      leader.beFriendly();
    },
  },
  {
    id: 'K15',
    rule: '`abort` stops a handler, and a report follows',
    run: async (trial) => {
      await trial.joined();
      const given = trial.assignment('slow', ENDLESS);
      await trial.send({ assign: [given] });
      await trial.soon('list the attempt in its heartbeats', () => isListed(trial, given));
      const { id, attempt } = given;
      await trial.send({ abort: [{ id, attempt, reason: 'cancelled' }] });
      await trial.soon('report the outcome', () => trial.outcomes(given).length > 0);
      await trial.soon('stop', () => !isListed(trial, given));
    },
  },
  {
    id: 'K16',
    rule: 'an error of a handler is reported as `failed`, with its message',
    run: async (trial) => {
      await trial.joined();
      const message = 'no such host';
      const given = trial.assignment('fail', { message });
      await trial.send({ assign: [given] });
      const { value } = await trial.outcome(given);
      if (value.kind !== 'failed') throw new Broken(`it reported ${value.kind}`);
      if (!value.error.message.includes(message))
        throw new Broken(`the handler said "${message}", and the report "${value.error.message}"`);
    },
  },
  {
    id: 'K17',
    rule: 'asked twice, it casts the same ballot',
    run: async (trial) => {
      await trial.joined();
      const { leader } = trial;
      const vote = Array.from({ length: 5 }, (_, i) => ({
        id: `proposal_${i}`,
        type: 'trial',
        description: 'is this a trial?',
        data: null,
        proposer: 'try-agent',
        deadlineMs: 60_000,
      }));
      const cast = (): string =>
        vote
          .map(({ id }) => leader.ballots.findLast(({ value }) => value.proposal === id)?.value.decision)
          .join();
      await trial.send({ vote });
      await trial.until('vote', () => leader.ballots.length >= vote.length);
      const first = cast();
      await trial.send({ vote });
      await trial.until('vote again when it is asked again', () => leader.ballots.length >= 2 * vote.length);
      if (cast() !== first) throw new Broken(`it voted ${first}, then ${cast()}`);
    },
  },
];

function isSame(a: GivenAttempt, b: GivenAttempt): boolean {
  return a.id === b.id && a.attempt === b.attempt;
}

/** Whether the agent's latest heartbeat lists the attempt. */
function isListed({ leader }: Trial, given: GivenAttempt): boolean {
  return leader.heartbeats.at(-1)?.value.running.some((each) => isSame(each, given)) === true;
}

async function checkNotRun(trial: Trial, given: GivenAttempt): Promise<void> {
  await trial.catchUp();
  await trial.heartbeats(1);
  if (trial.outcomes(given).length > 0 || isListed(trial, given)) throw new Broken(`it ran ${given.id}`);
}
