/** Pages of proposals, and what the HTTP API adds to them for its caller. */
import { invalidField } from '../../../domain/base/errors.ts';
import { given } from '../../../domain/base/fields.ts';
import type { ProposalId, TaskId } from '../../../domain/base/ids.ts';
import type { FleetState, Proposal } from '../../../domain/base/state.ts';
import { awaitsCaller as awaits, namesVoter } from '../../../domain/votes/people.ts';
import type { NamedCaller } from '../../../lib/parse/name.ts';
import type { ProposalsQuery } from '../../../wire/messages/votes.ts';
import type { ProposalsPage } from '../../../wire/views/list-pages.ts';
import type { ProposalView } from '../../../wire/views/views.ts';
import type { Catalog } from '../indexes/catalog.ts';
import { keyOfProposal, type ProposalChoice } from '../indexes/proposal-list.ts';
import { shownPage, sliceOf, type Cut } from '../paging/cursor.ts';
import { proposalPreview, proposalView } from './views.ts';
import { offersSeat } from '../../../domain/votes/seat-holders.ts';
import { withEmptySeats } from './panel-view.ts';
import type { ProposalSpec } from '../../../domain/base/proposal.ts';
import { isEarlierThan, isVoteOf } from '../../../domain/votes/task-votes.ts';

export interface ProposalsRequest extends Omit<ProposalsQuery, 'status'>, Pick<ProposalChoice, 'status'> {
  /** Only the proposals that name this caller, or a team of it. */
  readonly voter?: NamedCaller | undefined;
  /** Only the votes of the task with this id: see `isVoteOf`. */
  readonly task?: string;
  /** Only the votes that are like the proposal with this id, and earlier: see `isEarlierThan`. */
  readonly like?: string;
  /** Lists the open proposals by deadline, first those that await the `caller`. */
  readonly inbox?: boolean;
  /** Without a name, the caller may vote for every person and outside voter. */
  readonly caller?: NamedCaller | undefined;
  /** Adds what only a caller that may read the whole fleet is told: see `withFleetFacts`. */
  readonly mayReadFleet?: boolean;
}

/** `awaitingCaller` counts the whole inbox, and is absent from other lists. */
export type ProposalsAnswer = ProposalsPage & { readonly awaitingCaller?: number };

/** Returns a function that adds the name of a proposal's task, and whether each open seat has an agent. */
export function withFleetFacts({ tasks, members }: FleetState): (view: ProposalView) => ProposalView {
  const able = new Map<string, string[]>();
  const ableFor = (seat: string): string[] =>
    able.getOrInsertComputed(seat, () =>
      [...members.values()].flatMap(({ id, status, profile }) =>
        status === 'alive' && offersSeat(profile, seat) ? id : [],
      ),
    );
  return (view) => {
    const { task, status, panel } = view;
    const taskName = task === null ? undefined : tasks.peek(task as TaskId)?.spec.options?.name;
    const named = { ...view, ...given({ taskName }) };
    if (status !== 'open' || panel === undefined) return named;
    const taken = new Set(panel.distinct === true ? panel.seats.map(({ agent }) => agent) : []);
    const hasAgent = (seat: string): boolean => ableFor(seat).some((id) => !taken.has(id));
    const seats = panel.seats.map((each) =>
      each.decision === null ? { ...each, hasAgent: hasAgent(each.seat) } : each,
    );
    return { ...named, panel: { ...panel, seats } };
  };
}

/** Throws `INVALID` for a cursor of another list. */
export function proposalsPage(catalog: Catalog, request: ProposalsRequest, cut: Cut): ProposalsAnswer {
  const { preview, mayReadFleet } = request;
  const withFacts = mayReadFleet === true ? withFleetFacts(catalog.state) : (view: ProposalView) => view;
  const view = (each: Proposal): ProposalView =>
    withFacts(
      withEmptySeats(
        catalog.state,
        each,
        preview === undefined ? proposalView(each) : proposalPreview(each, preview),
      ),
    );
  const byStatus = { ...catalog.state.counts.proposals };
  if (request.inbox === true) return { ...inboxPage(catalog, request, { cut, view }), byStatus };
  const slice = sliceOf(request, (after) => catalog.placeOf(after));
  const found = catalog.proposals(choiceOf(catalog.state, request), slice);
  const { items, next } = shownPage(found, { ...slice, cut, view, keyOf: keyOfProposal });
  return { proposals: items, total: found.total ?? items.length, next, byStatus };
}

function choiceOf(state: FleetState, { status, voter, task, like }: ProposalsRequest): ProposalChoice {
  const tests: ((spec: ProposalSpec) => boolean)[] = [];
  if (voter !== undefined) tests.push((spec) => namesVoter(spec, voter));
  if (task !== undefined) tests.push(isVoteOf(state, task as TaskId));
  if (like !== undefined) {
    const model = state.proposals.get(like as ProposalId)?.spec;
    // For a voter, the proposal of others is like one that does not exist.
    const isHidden = model === undefined || (voter !== undefined && !namesVoter(model, voter));
    tests.push(isHidden ? () => false : isEarlierThan(model));
  }
  const matches = (spec: ProposalSpec): boolean => tests.every((test) => test(spec));
  return { ...given({ status }), ...(tests.length > 0 && { matches }) };
}

const DEADLINE_DIGITS = 16;
const inboxKey = new RegExp(`^[01]\\d{${DEADLINE_DIGITS}}-\\w+$`);

/** It sorts all open proposals for each page, whose number or bytes are bounded. */
function inboxPage(
  catalog: Catalog,
  request: ProposalsRequest,
  { cut, view }: { readonly cut: Cut; readonly view: (proposal: Proposal) => ProposalView },
): Omit<ProposalsAnswer, 'byStatus'> {
  const { caller, status = 'open' } = request;
  if (status !== 'open') throw invalidField('status', 'must be open in the inbox');
  const { skip, take, order, after = '' } = sliceOf(request, (key) => (inboxKey.test(key) ? key : null));
  if (order !== 'oldest') throw invalidField('order', 'must be left out: the inbox is sorted by deadline');
  const all = { skip: 0, take: catalog.state.proposals.size + 1, order };
  const rows = catalog
    .proposals(choiceOf(catalog.state, { ...request, status }), all)
    .items.map((proposal) => {
      const awaitsCaller = awaits(proposal, caller);
      const { id, deadlineAt } = proposal.spec;
      // The keys sort like the inbox. So a cursor keeps its place although its proposal has been decided since.
      const key = `${awaitsCaller ? 0 : 1}${String(Math.floor(deadlineAt)).padStart(DEADLINE_DIGITS, '0')}-${id}`;
      return { proposal, awaitsCaller, key };
    });
  const rest = rows.filter(({ key }) => key > after).sort((a, b) => (a.key < b.key ? -1 : 1));
  const shown = rest.slice(skip, skip + take);
  const last = rest.length > skip + take ? shown.at(-1) : undefined;
  const { items, next } = shownPage(
    { items: shown, next: last === undefined ? null : { after: last.key, skip: 0 } },
    {
      order,
      cut,
      keyOf: ({ key }) => key,
      view: ({ proposal, awaitsCaller }) => ({ ...view(proposal), awaitsCaller }),
    },
  );
  const awaitingCaller = rows.filter(({ awaitsCaller }) => awaitsCaller).length;
  return { proposals: items, total: rows.length, next, awaitingCaller };
}
