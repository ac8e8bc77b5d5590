/** Checks of what the console and a repair read: an attempt's progress, and the records of steps and waits. */
import { isDeepStrictEqual } from 'node:util';
import type { Assignment } from '../../wire/messages/work.ts';
import type { Check } from './check.ts';
import { Broken, type Trial } from './trial.ts';

type Durable = NonNullable<Assignment['durable']>;
type Saved = Durable['saved'][number];

const journal = { feature: 'journal', type: 'flow' } as const;
const first = { kind: 'sent', number: 4, at: 1, type: 'go', data: { type: 'go', text: 'first' } } as const;
const second = { ...first, number: 5, data: { type: 'go', text: 'second' } } as const;

export const recordChecks: readonly Check[] = [
  {
    id: 'K27',
    rule: 'heartbeats carry progress, with `agoMs`',
    needs: { type: 'half' },
    run: async (trial) => {
      const given = trial.assignment('half', null);
      await trial.send({ assign: [given] });
      const { share } = await trial.until(
        'send a heartbeat with its progress',
        () => trial.leader.heartbeats.at(-1)?.value.running.find(({ id }) => id === given.id)?.progress,
      );
      if (share !== 0.5) throw new Broken(`its progress has the share ${share}, not 0.5`);
      await trial.send({ abort: [{ id: given.id, attempt: given.attempt, reason: 'cancelled' }] });
      await trial.outcome(given);
    },
  },
  {
    id: 'K28',
    rule: 'records give each step and wait its place',
    needs: journal,
    run: async (trial) => {
      const { saved, read } = await runFlow(trial, { saved: [], messages: [first] });
      const [taken, step, open] = ['first', 'echo', 'second'].map((name) => saved.get(name));
      const { order: takenAt = 0, message } = taken?.journal ?? {};
      const { order: endedAt = 0, after } = step?.journal ?? {};
      const named = { number: first.number, at: first.at, type: first.type };
      if (taken?.kind !== 'receive' || takenAt === 0 || !isDeepStrictEqual(message, named))
        throw wrongRecord('first', taken, 'the kind receive, an `order` and its `message`');
      if (!read.includes(first.number))
        throw new Broken(`it did not list message ${first.number} under \`read\``);
      if (step?.kind !== 'step' || after !== takenAt || endedAt <= takenAt)
        throw wrongRecord('echo', step, `the kind step, \`after\` ${takenAt} and a higher \`order\``);
      if (open?.kind !== 'receive' || open.journal?.after !== endedAt || open.journal.order !== undefined)
        throw wrongRecord('second', open, `the kind receive, \`after\` ${endedAt} and no \`order\``);
    },
  },
  {
    id: 'K29',
    rule: 'a replay gets the recorded results',
    needs: journal,
    run: async (trial) => {
      const earlier = await runFlow(trial, { saved: [], messages: [first] });
      const saved = [...earlier.saved.values()].map((each) =>
        each.name === 'echo' ? { ...each, value: 'recorded' } : each,
      );
      const { result } = await runFlow(trial, { saved, messages: [second] });
      const expected = ['recorded', second.data];
      if (!isDeepStrictEqual(result, expected))
        throw new Broken(`it returned ${JSON.stringify(result)}, not ${JSON.stringify(expected)}`);
    },
  },
];

function wrongRecord(name: string, record: Saved | undefined, wanted: string): Broken {
  return new Broken(`the record ${name} must have ${wanted}, and is ${JSON.stringify(record ?? null)}`);
}

/** Assigns a `flow` task, and returns what its attempt has changed. */
async function runFlow(
  trial: Trial,
  page: Pick<Durable, 'saved' | 'messages'>,
): Promise<{ saved: Map<string, Saved>; read: number[]; result: unknown }> {
  const at = Date.now();
  const durable = { at, now: at, open: [], shown: page.messages.at(-1)?.number ?? 0, ...page };
  const given = { ...trial.assignment('flow', null), durable };
  await trial.send({ assign: [given], at });
  const { value: outcome } = await trial.outcome(given);
  if (outcome.kind !== 'suspended' && outcome.kind !== 'completed')
    throw new Broken(`it reported ${JSON.stringify(outcome)}`);
  const changes = trial.leader.reports.flatMap(({ value }) =>
    value.id === given.id && 'changes' in value ? [value.changes] : [],
  );
  return {
    saved: new Map(changes.flatMap(({ values = [] }) => values.map((each) => [each.name, each] as const))),
    read: changes.flatMap(({ read = [] }) => read),
    result: outcome.kind === 'completed' ? outcome.result : null,
  };
}
