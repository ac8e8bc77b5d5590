/** Validation of who decides a vote: incompatible fields get a helpful error. */
import { expect, it, test } from 'vitest';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { decidersOf, wrongDeciders } from '../../../src/runtime/leader/requests/deciders.ts';
import { readSubmission } from '../../../src/runtime/leader/requests/submission.ts';
import { proposalWith, taskWith } from '../../../src/sdk/requests/request-defaults.ts';
import { validatorFor } from '../../../src/wire/validation/validator.ts';
import { ProposeSchema, type ProposeMessage } from '../../../src/wire/messages/votes.ts';

const validator = validatorFor(ProposeSchema);
const people = ['alice', 'bob'];

it.each<[Partial<ProposeMessage>, string[]]>([
  [{}, []],
  [{ quorum: 1, weighting: 'health' }, []],
  [{ agents: true }, []],
  [{ people }, []],
  [{ people, approvals: 2, agents: false }, []],
  [{ people, agents: true, quorum: 1, weighting: 'health' }, []],
  [{ people, approvals: 3 }, ['approvals']],
  [{ approvals: 1 }, ['approvals']],
  [{ agents: false }, ['agents']],
  [{ people, quorum: 1 }, ['quorum']],
  [{ people, weighting: 'equal' }, ['weighting']],
])('%j has the invalid fields %j', (given, fields) => {
  expect(validator.check({ type: 'x', ...given }).kind).toBe('ok');
  expect(wrongDeciders(given).map(({ field }) => field)).toEqual(fields);
});

it.each([[[]], [['alice', 'alice']], [['a:b']], [Array.from({ length: 257 }, (_, i) => `p${i}`)]])(
  'people must be 1 to 256 distinct names: %j',
  (names) => {
    const refusal = validator.check({ type: 'x', people: names });
    expect(refusal).toMatchObject({ kind: 'bad', problem: { message: expect.stringMatching(/^people/) } });
  },
);

test('all people must approve unless a number is given', () => {
  expect(decidersOf({ people })).toEqual({ people: { names: people, approvals: 2 }, hasFleet: false });
  expect(decidersOf({ people, approvals: 1, agents: true })).toMatchObject({ hasFleet: true });
  expect(decidersOf({})).toEqual({ people: null, hasFleet: true });
});

test("a submit error names the field and the task's index", () => {
  const read = (body: object): unknown =>
    readSubmission(
      {
        subject: 'conclave.default.api.submit',
        data: new TextEncoder().encode(JSON.stringify(body)),
        headers: {},
        replyTo: null,
        respond: () => true,
      },
      { settings: defaultSettings, key: () => 'k', proposer: () => 'ada' },
    );
  const task = { type: 'x', approval: { people, approvals: 3, quorum: 1 } };
  const fields = (...names: string[]) => ({ problem: { fields: names.map((field) => ({ field })) } });
  expect(read(task)).toMatchObject(fields('approval.approvals', 'approval.quorum'));
  expect(read({ tasks: [{ type: 'x' }, task] })).toMatchObject(
    fields('tasks.1.approval.approvals', 'tasks.1.approval.quorum'),
  );
});

test("a client's vote settings do not apply to people, who would get too little time and the wrong quorum", () => {
  const defaults = { quorum: 0.8, proposalTimeoutMs: 5_000 };
  expect(proposalWith(defaults, { type: 'x' })).toEqual({ type: 'x', quorum: 0.8, timeoutMs: 5_000 });
  expect(proposalWith(defaults, { type: 'x', people })).toEqual({ type: 'x', people });
  const both = { people, agents: true };
  expect(taskWith(defaults, { type: 'x', approval: both }).approval).toEqual({ ...both, quorum: 0.8 });
});
