/** Checks of the optional features: tasks that wait, and output. */
import { isDeepStrictEqual } from 'node:util';
import type { Assignment } from '../../wire/messages/work.ts';
import type { Check } from './check.ts';
import { LEADER_TERM, type SentReport } from './scripted-leader.ts';
import { Broken, type Trial } from './trial.ts';

const durable = { feature: 'durable', type: 'keep' } as const;
const output = { feature: 'output', type: 'tell' } as const;
const saved = [{ name: 'kept', value: { from: 'an earlier attempt' } }];
const message = { kind: 'sent', number: 4, at: 1, type: 'go', data: { type: 'go', text: 'zażółć' } } as const;
const values = ['one', { two: 2 }, '漢字 🚀'];
const pieces = values.map((value, i) => ({ number: i + 1, kind: 'value', value }));
const BACKLOG_MS = 5_000;

export const featureChecks: readonly Check[] = [
  {
    id: 'K21',
    rule: 'it suspends only after its save is answered',
    needs: durable,
    run: async (trial) => {
      const { leader } = trial;
      leader.manner.report = ({ reports }) =>
        reports.some(({ kind }) => kind === 'saved') ? null : leader.recorded(reports.length);
      const given = trial.assignment('keep', { text: 'to keep' });
      await trial.send({ assign: [given], at: Date.now() });
      const first = await trial.until('save', () => savesOf(trial, given)[0]);
      const kept = first.changes.values?.find(({ name }) => name === 'kept');
      if (!isDeepStrictEqual(kept?.value, given.payload))
        throw new Broken(`it saved ${JSON.stringify(first.changes)}, not its payload as kept`);
      await trial.heartbeats(2);
      const [early] = trial.outcomes(given);
      if (early !== undefined)
        throw new Broken(`it reported ${early.value.kind} before its save was answered`);
      leader.beFriendly();
      const { value } = await trial.outcome(given);
      const again = savesOf(trial, given)[1];
      if (again?.commit !== first.commit)
        throw new Broken('it did not repeat its save with the same `commit`');
      if (value.kind !== 'suspended')
        throw new Broken(`it reported ${value.kind}, although it has no message`);
    },
  },
  {
    id: 'K22',
    rule: 'it uses saved values, and reports the messages that it read',
    needs: durable,
    run: (trial) => checkContinued(trial, { saved, messages: [message] }),
  },
  {
    id: 'K23',
    rule: 'it fetches every page before the handler starts',
    needs: durable,
    run: async (trial) => {
      trial.leader.manner.fetch = (cursor) =>
        cursor === 'second'
          ? { saved, messages: [], open: [], next: 'third' }
          : { saved: [], messages: cursor === 'third' ? [message] : [], open: [] };
      await checkContinued(trial, { saved: [], messages: [], next: 'second' });
      trial.leader.beFriendly();
    },
  },
  {
    id: 'K24',
    rule: 'a refused save fails the attempt',
    needs: durable,
    run: async (trial) => {
      const { leader } = trial;
      const refusal = { code: 'TOO_LARGE', message: 'the value kept is too large' };
      leader.manner.report = ({ reports }) => {
        const answers = reports.map(({ kind }) => (kind === 'saved' ? 'refused' : 'recorded'));
        const refusals = answers.flatMap((answer, index) =>
          answer === 'refused' ? [{ index, ...refusal }] : [],
        );
        return { value: { term: LEADER_TERM, answers, refusals } };
      };
      const given = trial.assignment('keep', 'too much');
      await trial.send({ assign: [given], at: Date.now() });
      const { value } = await trial.outcome(given);
      if (value.kind !== 'failed') throw new Broken(`it reported ${value.kind} after its save was refused`);
      if (!value.error.message.includes(refusal.message))
        throw new Broken(`the refusal said "${refusal.message}", and the report "${value.error.message}"`);
      leader.beFriendly();
    },
  },
  {
    id: 'K25',
    rule: 'output is published in order, and counted in the report',
    needs: output,
    run: async (trial) => {
      const given = trial.assignment('tell', values);
      await trial.send({ assign: [given] });
      const { value } = await trial.outcome(given);
      const published = (): readonly unknown[] => trial.leader.output.get(given.id) ?? [];
      await trial.soon('publish its output', () => published().length >= pieces.length);
      if (!isDeepStrictEqual(published(), pieces))
        throw new Broken(
          `it was to write ${JSON.stringify(values)} and published ${JSON.stringify(published())}`,
        );
      if (value.output?.pieces !== pieces.length)
        throw new Broken(`its report must have \`output\` with ${pieces.length} pieces`);
    },
  },
  {
    id: 'K26',
    rule: 'it answers requests for the output of an ended attempt',
    needs: output,
    run: async (trial) => {
      const given = trial.assignment('tell', values);
      await trial.send({ assign: [given] });
      await trial.outcome(given);
      await trial.heartbeats(1);
      const reply = await trial.leader.askBacklog({ id: given.id, attempt: 1, after: 1 }, BACKLOG_MS);
      trial.checkManners();
      if (reply === null) throw new Broken('it did not reply on its backlog subject');
      // An agent may answer with fewer pieces than it has.
      const expected = pieces.slice(1, 1 + Math.max(1, reply.pieces.length));
      if (reply.count !== pieces.length || !isDeepStrictEqual(reply.pieces, expected))
        throw new Broken(`asked for the pieces after 1, it answered ${JSON.stringify(reply)}`);
    },
  },
];

function reportsOf({ leader }: Trial, { id }: Assignment): SentReport[] {
  return leader.reports.map(({ value }) => value).filter((each) => each.id === id);
}

function savesOf(trial: Trial, given: Assignment): Extract<SentReport, { kind: 'saved' }>[] {
  return reportsOf(trial, given).filter((each) => each.kind === 'saved');
}

/** Assigns the second attempt of a `keep` task, whose value is saved and whose message has come. */
async function checkContinued(
  trial: Trial,
  page: Pick<NonNullable<Assignment['durable']>, 'saved' | 'messages' | 'next'>,
): Promise<void> {
  const at = Date.now();
  const given = {
    ...trial.assignment('keep', 'not saved'),
    attempt: 2,
    durable: { at, now: at, open: [], ...page },
  };
  await trial.send({ assign: [given], at });
  const { value } = await trial.outcome(given);
  if (value.kind !== 'completed') throw new Broken(`it reported ${value.kind}, although it has a message`);
  const expected = [saved[0]?.value, message.data];
  if (!isDeepStrictEqual(value.result, expected))
    throw new Broken(`it returned ${JSON.stringify(value.result)}, not ${JSON.stringify(expected)}`);
  const read = reportsOf(trial, given).flatMap((each) =>
    'changes' in each ? (each.changes.read ?? []) : [],
  );
  if (!read.includes(message.number))
    throw new Broken(`it did not list message ${message.number} under \`read\``);
}
