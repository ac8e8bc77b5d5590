/** Routes to open, list and get proposals, and to cast the ballot of an external voter. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { castOwnBallot } from '../../compat/ballots.ts';
import { noProposal } from '../../domain/votes/decide-proposals.ts';
import type { BallotMessage, ProposeMessage } from '../../wire/messages/votes.ts';
import type { ProposalsPage } from '../../wire/views/list-pages.ts';
import { actorOf, isOwnWord } from '../access/auth.ts';
import type { Backend } from '../backend.ts';
import { inputHeaders } from '../schemas/header-schemas.ts';
import { DECISION_GRACE_MS, DECISION_WAIT_MS } from '../requests/limits.ts';
import { answers, problems, ref, writing, written } from '../schemas/openapi.ts';
import { byId, pages, queries } from '../schemas/pages.ts';
import { fieldPath } from '../../wire/validation/naming.ts';
import { addItem, addView } from '../requests/read-route.ts';
import { asOf, exactly, examples, orNull, shapes, someOf } from '../schemas/schemas.ts';
import { keysOf } from '../requests/writes.ts';

const path = '/coordination/consensus';
const waitQuery = someOf({
  wait: {
    type: 'boolean',
    description: `waits for the decision, for at most ${DECISION_WAIT_MS / 1_000} s`,
  },
});
interface ById {
  readonly Params: { readonly proposal_id: string };
}

export function addPropose(app: FastifyInstance, backend: Backend): void {
  const { reads, writes, queries, freshKey } = backend;
  app.post<{ Body: object; Querystring: { readonly wait?: boolean } }>(
    `${path}/propose`,
    writing('operate', {
      echoes: ['proposer'],
      operationId: 'propose',
      tags: ['consensus'],
      summary: 'Open a proposal',
      description:
        'The electorate is fixed at opening: the live agents and the named voters. With people, only they decide, unless agents is true.',
      headers: inputHeaders,
      querystring: waitQuery,
      body: { ...shapes.proposalInput.schema, examples: [examples.proposal] },
      response: {
        201: answers('opened; with wait, decided', written('Proposal', 'proposal_id'), {
          Location: 'URL of the proposal',
        }),
        ...problems(409),
      },
    }),
    async (request, reply) => {
      const body = shapes.proposalInput.inward(request.body) as ProposeMessage;
      const proposer = actorOf(request, 'proposer', body.proposer, 'http');
      const message = { ...body, proposer, ...keysOf(request, freshKey, writes) };
      const fieldOf = (field: string): string => fieldPath(shapes.proposalInput, field);
      const { id } = await writes.write({ request, reply }, 'propose', message, fieldOf);
      void reply.code(201).header('Location', `${path}/proposals/${id}`);
      if (request.query.wait === true) await decided(backend, request, id);
      return reads.answer(reply, shapes.proposal.outward(queries.proposal(id) ?? { id }));
    },
  );
}

/** Waits, for a bounded time, until this server's replica shows the proposal as decided. */
async function decided({ queries, until }: Backend, request: FastifyRequest, id: string): Promise<void> {
  const view = queries.proposal(id);
  if (view === null) return;
  const timeoutMs = Math.min(DECISION_WAIT_MS, view.deadlineAt - view.openedAt + DECISION_GRACE_MS);
  await until(request, timeoutMs, () => (queries.proposal(id)?.status === 'open' ? undefined : true));
}

export function addProposals(app: FastifyInstance, { reads }: Backend): void {
  addView(app, reads, `${path}/proposals`, {
    operationId: 'listProposals',
    tags: ['consensus'],
    summary: 'List proposals',
    querystring: queries.proposals,
    gives: answers('a page of proposals', pages.proposals),
    look: 'proposals',
    bodyOf: pageBody,
  });
}

export function addProposal(app: FastifyInstance, { reads }: Backend): void {
  addItem(app, reads, `${path}/proposals/:proposal_id`, {
    operationId: 'getProposal',
    tags: ['consensus'],
    summary: 'Get a proposal with its tally and ballots',
    gives: answers('the proposal', ref('Proposal')),
    look: 'proposal',
    missing: noProposal,
  });
}

function pageBody({ proposals, total, next, byStatus }: ProposalsPage): object {
  const items = proposals.map((each) => shapes.proposal.outward(each));
  return { items, total, next_cursor: next, statistics: { by_status: byStatus } };
}

const cast = exactly({
  proposal_id: { type: 'string', description: 'the proposal' },
  voter: { type: 'string', description: 'who' },
  decision: { type: 'string', description: 'what' },
  reason: orNull('string', 'why'),
  as_of: asOf,
});

export function addBallots(app: FastifyInstance, { queries, reads, writes, hasTokens }: Backend): void {
  const { required = [], ...ballot } = shapes.ballotInput.schema;
  app.post<ById & { Body: Omit<BallotMessage, 'proposal'> & { readonly voter?: string } }>(
    `${path}/proposals/:proposal_id/ballots`,
    writing('operate', {
      echoes: ['voter', 'decision', 'reason'],
      operationId: 'castBallot',
      tags: ['consensus'],
      summary: 'Vote as a named voter or person',
      description:
        'Repeating a ballot returns the first response; a different ballot is rejected. A named person must vote with a token of that name; no other token can vote for them, even with the admin scope.',
      params: byId('proposal_id'),
      body: {
        ...ballot,
        // A token votes under its own name.
        required: required.filter((field) => field !== 'voter' || !hasTokens),
        examples: [examples.ballot],
      },
      response: { 201: answers('counted', cast), ...problems(404, 409) },
    }),
    async (request, reply) => {
      const { proposal_id: proposal } = request.params;
      const { decision, reason } = request.body;
      const voter = actorOf(request, 'voter', request.body.voter);
      const ballot = { proposal, decision, ...(reason === undefined ? {} : { reason }) };
      const asVoter = (): Promise<unknown> => writes.write({ request, reply }, 'vote', { ...ballot, voter });
      const asPerson = (): Promise<unknown> =>
        writes.write({ request, reply }, 'vote', { ...ballot, person: voter });
      if (isOwnWord(request, voter))
        await castOwnBallot({ name: voter, proposal: queries.proposal(proposal), asVoter, asPerson });
      else await asVoter();
      void reply.code(201);
      return reads.answer(reply, { proposal_id: proposal, voter, decision, reason: reason ?? null });
    },
  );
}
