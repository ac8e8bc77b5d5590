/** The tools that change the fleet. A model gets only those that its grants allow. */
import { ballotFieldsOf } from '../domain/votes/people.ts';
import type { NamedCaller } from '../lib/parse/name.ts';
import { randomUUID } from 'node:crypto';
import { truncated } from '../lib/cut-text.ts';
import { given } from '../domain/base/fields.ts';
import { ByIdSchema } from '../wire/messages/fields.ts';
import { ProposeSchema, VoteSchema } from '../wire/messages/votes.ts';
import { SubmitManySchema, TaskSchema } from '../wire/messages/submit.ts';
import { Type } from '../wire/validation/schema.ts';
import { Closed, TaskViewSchema, type ProposalView } from '../wire/views/views.ts';
import { shapeOf } from '../wire/validation/naming.ts';
import type { Grants } from './grants.ts';
import { askWithKey, Key, KEY_DESCRIPTION, repeatField } from './keys.ts';
import { checkReplyAddresses } from './recipients.ts';
import { pick, toolOf, type Tool } from './tool.ts';
import { optionNamesFor } from '../domain/tasks/option-fields.ts';
import { visibleLine } from '../lib/visible-text.ts';
import { gatedTaskOf } from '../wire/views/approval.ts';
import { CancelSchema } from '../wire/messages/tasks.ts';
import { latestTask } from './workflows.ts';

const { id: Id } = ByIdSchema.properties;
/** `ids` is the answer with `toEach`. */
const submitted = shapeOf(
  Closed({ id: Type.Optional(Id), ids: Type.Optional(Type.Array(Id)), ...repeatField }),
  new Map(),
);
const changedFields = { id: Id, status: Type.Optional(TaskViewSchema.properties.status) };
/** Longest untrusted text that a confirmation prompt quotes. */
const QUOTE_MAX = 200;
/** Longest target or payload that a confirmation prompt shows. */
const VALUE_MAX = 2_000;

export function submitTool({ submit: types, hasApproval, send }: Grants): Tool {
  const votes = hasApproval ? ' It runs only after the fleet approves it by vote.' : '';
  return toolOf({
    name: 'submit_task',
    description: `Submits a task. Repeating a \`key\` never creates a second task.${votes}`,
    hints: { readOnlyHint: false, destructiveHint: true, idempotentHint: true, openWorldHint: true },
    takes: Closed({
      key: Key,
      type: types === '*' ? TaskSchema.properties.type : Type.Enum([...types]),
      ...pick(TaskSchema.properties, 'payload', ...optionNamesFor('mcp')),
      toEach: SubmitManySchema.properties.toEach,
      needsApproval: Type.Optional(Type.Boolean()),
    }),
    says: {
      key: KEY_DESCRIPTION,
      type: 'task type; list_types shows its schema, and the defaults for the options left out',
      payload: 'input of the handler: any JSON',
      needsApproval: 'run only after the fleet approves it by vote; use for risky steps',
    },
    gives: submitted,
    run: async ({ ask, keyOf }, { key, needsApproval, toEach, ...task }) => {
      await checkReplyAddresses(ask, send, task.payload);
      const approval = hasApproval || needsApproval === true ? {} : undefined;
      const one = { ...task, ...given({ approval }) };
      const idempotencyKey = keyOf(key);
      if (toEach === true) {
        const each = await askWithKey(ask, 'submit', { tasks: [one], toEach, idempotencyKey });
        if (!('ids' in each)) return each;
        // Without an agent nothing is stored, and that is no repeat.
        return { ids: each.ids, ...(each.ids.length > 0 && given({ isRepeat: each.isRepeat })) };
      }
      const answer = await askWithKey(ask, 'submit', { tasks: [{ ...one, idempotencyKey }] });
      return 'ids' in answer ? { id: answer.ids[0], ...given({ isRepeat: answer.isRepeat }) } : answer;
    },
  });
}

export const proposeTool = toolOf({
  name: 'propose',
  description: 'Opens a proposal for the fleet or named people. Repeating a `key` never opens a second one.',
  hints: { readOnlyHint: false, destructiveHint: false, idempotentHint: true },
  takes: Closed({
    key: Key,
    ...pick(
      ProposeSchema.properties,
      'type',
      'description',
      'data',
      'timeoutMs',
      'people',
      'panel',
      'needs',
      'distinct',
      'choices',
    ),
  }),
  says: {
    key: KEY_DESCRIPTION,
    type: 'proposal type; agents use it to decide',
    description: 'summary for people',
    data: 'details for the voters: any JSON',
    timeoutMs: 'voting deadline; default 30 s, or a day with people',
    people: 'people who must approve; without a panel, only they decide',
    panel: 'capabilities with one vote each',
    needs: 'approvals needed; default a majority',
    distinct: 'no agent fills two seats; default true',
    choices: 'what the panel chooses from',
  },
  gives: shapeOf(Closed({ ...changedFields, ...repeatField }), new Map()),
  run: ({ ask, proposer, keyOf }, { key, ...proposal }) =>
    askWithKey(ask, 'propose', { ...proposal, proposer, idempotencyKey: keyOf(key) }),
});

export function voteTool(caller: NamedCaller): Tool {
  const voter = caller.name;
  const { proposal, decision, reason } = VoteSchema.properties;
  const cast = shapeOf(Closed({ proposal, decision }), new Map());
  return toolOf({
    name: 'vote',
    description: `Casts the ballot of ${voter} on a proposal that names them or their team. If people decide it, ${voter} must confirm first.`,
    hints: { readOnlyHint: false, destructiveHint: false, idempotentHint: true },
    takes: Closed({ proposal, decision, reason }),
    says: {
      proposal: 'proposal id',
      decision: 'abstain counts only toward the quorum',
      reason: 'stored with the ballot',
    },
    gives: cast,
    question: async ({ ask }, ballot) => {
      const view = await ask('proposal', { id: ballot.proposal });
      const { id, type, description, people } = view;
      const { person, team } = ballotFieldsOf(view, caller);
      if (team === undefined && people?.names.includes(person) !== true) return null;
      const because =
        ballot.reason === undefined ? '' : `, with the reason ${visibleLine(JSON.stringify(ballot.reason))}`;
      const text = `Vote "${ballot.decision}" as ${voter} on proposal ${id} (${type}: ${quoted(description)})${because}?`;
      // The confirmation covers this exact decision and reason.
      return { about: `${id} ${ballot.decision}${because}`, text: [text, ...subjectLines(view)].join('\n') };
    },
    run: async ({ ask }, ballot) => {
      const own =
        caller.foldsCase === true || (caller.teams ?? []).length > 0
          ? ballotFieldsOf(await ask('proposal', { id: ballot.proposal }), caller)
          : { person: voter };
      await ask('vote', { ...ballot, ...own });
      return ballot;
    },
  });
}

export const cancelTool = toolOf({
  name: 'cancel_task',
  description: 'Cancels a task after a person confirms. An actor needs force, and loses its state.',
  hints: { readOnlyHint: false, destructiveHint: true, idempotentHint: true },
  takes: Closed(pick(CancelSchema.properties, 'id', 'force', 'cleanup')),
  says: {
    id: 'task id',
    force: 'skip its cleanup and last tries; dismiss an unfinished run',
    cleanup: 'after a restore: undo its work',
  },
  gives: shapeOf(Closed({ ...changedFields, lastTries: Type.Optional(Type.Integer()) }), new Map()),
  question: async ({ ask }, { id, force = false, cleanup = false }) => {
    const { type, name, target, agent, waiting } = await latestTask(ask, id);
    const about = target === null ? '' : `, about ${quoted(target)}`;
    const where = agent === null ? '' : ` It is assigned to ${agent}.`;
    const how = force ? ' at once, without its cleanup' : cleanup ? ' and undo its work' : '';
    const actor = `It is ${name === undefined ? 'an actor' : `the actor ${quoted(name)}`}`;
    const loss =
      waiting?.actor === undefined ? '' : ` ${actor}, and its state will be discarded permanently.`;
    return { about: `${id}${how}`, text: `Cancel task ${id} (${type}${about})${how}?${loss}${where}` };
  },
  run: ({ ask }, { id, force, cleanup }) =>
    ask('cancel', {
      id,
      ...(force === true && { force }),
      ...(cleanup === true && { cleanup }),
      key: randomUUID(),
    }),
});

function quoted(text: string): string {
  return visibleLine(JSON.stringify(truncated(text, QUOTE_MAX)));
}

/** What the proposal decides. For a task approval, that is the task itself. */
function subjectLines(proposal: ProposalView): string[] {
  const task = gatedTaskOf(proposal);
  if (task === null) return proposal.data === null ? [] : [`Data: ${valueText(proposal.data)}`];
  return [
    `Task: ${task.id}`,
    `Type: ${task.type}`,
    `Target: ${valueText(task.target)}`,
    `Payload: ${valueText(task.payload)}`,
    `Submitter: ${task.submitter}`,
  ].map(visibleLine);
}

export function valueText(value: unknown): string {
  const json = JSON.stringify(value ?? null);
  const shown = truncated(json, VALUE_MAX);
  return visibleLine(
    shown === json ? json : `${shown} (truncated; ${Buffer.byteLength(json)} bytes in total)`,
  );
}
