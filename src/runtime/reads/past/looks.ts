/** The questions that a reader of any moment answers, by name: they can be asked in one thread and answered in another. */
import type { AgentsQuery, ProposalsQuery, TasksQuery } from '../../../wire/messages.ts';
import type { Queries } from '../queries.ts';

/** Each is asked with plain data, and answers with plain data. Null for an id: there is none, or was none then. */
const questions = {
  status: (queries: Queries, _: null) => queries.status(),
  overview: (queries: Queries, _: null) => queries.overview(),
  election: (queries: Queries, _: null) => ({ status: queries.status(), terms: queries.terms() }) as const,
  task: (queries: Queries, id: string) => queries.task(id),
  explanation: (queries: Queries, id: string) => queries.explain(id),
  tasks: (queries: Queries, query: TasksQuery) => queries.tasks(query),
  agent: (queries: Queries, id: string) => queries.agent(id),
  agents: (queries: Queries, query: AgentsQuery) => queries.agents(query),
  proposal: (queries: Queries, id: string) => queries.proposal(id),
  proposals: (queries: Queries, query: ProposalsQuery) => queries.proposals(query),
};

type Questions = typeof questions;
export type LookName = keyof Questions;
export type Looks = {
  readonly [L in LookName]: {
    readonly asked: Parameters<Questions[L]>[1];
    readonly answer: ReturnType<Questions[L]>;
  };
};
export type ElectionLook = Looks['election']['answer'];

/** The same table, in the form in which the compiler ties each name to its answer. */
const looks: {
  readonly [L in LookName]: (queries: Queries, asked: Looks[L]['asked']) => Looks[L]['answer'];
} = questions;

export function look<L extends LookName>(
  queries: Queries,
  name: L,
  asked: Looks[L]['asked'],
): Looks[L]['answer'] {
  return looks[name](queries, asked);
}
