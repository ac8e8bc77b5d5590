/**
 * What clients may ask of the leader: a row for each verb, with the schemas of request and answer. From it follow the
 * subjects, the endpoints of the micro service, the client's calls and their types. Orders to agents have rows of their own,
 * in `src/wire/orders.ts`.
 */
import { getOrMake } from '../lib/get-or-make.ts';
import { orderVerbs, type OrderVerb } from './orders.ts';
import { doorFor, doorForAnswers, doorForEither, type Door } from './door.ts';
import { ExplanationViewSchema } from './explanation.ts';
import { TermViewSchema } from './history.ts';
import {
  AgentsSchema,
  BulkSchema,
  ByIdSchema,
  ChangeSchema,
  Count,
  Id,
  NothingSchema,
  OrderSchema,
  OutcomesSchema,
  ProposalsSchema,
  ProposeSchema,
  StatusSchema,
  TasksSchema,
  VoteSchema,
} from './messages.ts';
import { Type, type Static, type TSchema } from './schema.ts';
import {
  AgentsPageSchema,
  AgentViewSchema,
  OutcomeViewSchema,
  ProposalsPageSchema,
  ProposalViewSchema,
  StatusViewSchema,
  TasksPageSchema,
  TaskViewSchema,
  type Shown,
} from './views.ts';

export interface Verb {
  /** Null: its handler checks the request itself. */
  readonly asks: TSchema | null;
  /** The request may be this one instead, which has no `id`. */
  readonly asksMany?: TSchema;
  readonly answers: TSchema;
  /** It changes nothing. */
  readonly isRead?: true;
}

const IdSchema = Type.Object({ id: Id });

/** `isDone`: no further step would find a task. */
const BulkAnswerSchema = Type.Object({ count: Count, before: Count, isDone: Type.Boolean() });
export type BulkAnswer = Shown<typeof BulkAnswerSchema>;

const order = { asks: OrderSchema, answers: IdSchema };

export const verbs = {
  submit: { asks: null, answers: Type.Union([Type.Object({ ids: Type.Array(Id) }), IdSchema]) },
  task: { asks: ByIdSchema, answers: TaskViewSchema, isRead: true },
  tasks: { asks: TasksSchema, answers: TasksPageSchema, isRead: true },
  explain: { asks: ByIdSchema, answers: ExplanationViewSchema, isRead: true },
  cancel: {
    asks: ChangeSchema,
    asksMany: BulkSchema,
    answers: Type.Union([
      Type.Object({ id: Id, status: Type.Union([Type.Literal('cancelled'), Type.Literal('cancelling')]) }),
      BulkAnswerSchema,
    ]),
  },
  retry: { asks: ChangeSchema, asksMany: BulkSchema, answers: Type.Union([IdSchema, BulkAnswerSchema]) },
  outcomes: {
    asks: OutcomesSchema,
    answers: Type.Object({
      outcomes: Type.Array(Type.Union([OutcomeViewSchema, Type.Null()])),
      /** Present if an outcome is null: the ids among those whose tasks were dropped. A 0.2.0 leader omits it. */
      dropped: Type.Optional(Type.Array(Type.String())),
    }),
    isRead: true,
  },
  propose: { asks: ProposeSchema, answers: IdSchema },
  proposal: { asks: ByIdSchema, answers: ProposalViewSchema, isRead: true },
  proposals: { asks: ProposalsSchema, answers: ProposalsPageSchema, isRead: true },
  vote: { asks: VoteSchema, answers: Type.Object({ proposal: Id }) },
  agent: { asks: ByIdSchema, answers: AgentViewSchema, isRead: true },
  agents: { asks: AgentsSchema, answers: AgentsPageSchema, isRead: true },
  status: {
    asks: StatusSchema,
    answers: Type.Object({
      ...StatusViewSchema.properties,
      terms: Type.Optional(Type.Array(TermViewSchema)),
    }),
    isRead: true,
  },
  barrier: { asks: NothingSchema, answers: Type.Object({}), isRead: true },
  trigger: { asks: NothingSchema, answers: Type.Object({ term: Count }) },
  ...(Object.fromEntries(orderVerbs.map((verb) => [verb, order])) as Record<OrderVerb, typeof order>),
} as const satisfies Record<string, Verb>;

export type ApiVerb = keyof typeof verbs;
export const apiVerbs = Object.keys(verbs) as ApiVerb[];

export function isRead(verb: ApiVerb): boolean {
  return (verbs[verb] as Verb).isRead === true;
}

type Rows = typeof verbs;
/** What a handler is given. */
export type RequestOf<V extends ApiVerb> =
  | (Rows[V]['asks'] extends TSchema ? Static<Rows[V]['asks']> : null)
  | (Rows[V] extends { readonly asksMany: infer Many extends TSchema } ? Static<Many> : never);
export type AnswerTo<V extends ApiVerb> = Shown<Rows[V]['answers']>;

/** Checks what is asked; null: the verb's handler does. */
export function requestDoor(verb: ApiVerb): Door<unknown> | null {
  const { asks, asksMany }: Verb = verbs[verb];
  if (asks === null) return null;
  return asksMany === undefined ? doorFor(asks) : doorForEither('id', doorFor(asks), doorFor(asksMany));
}

const doors = new Map<ApiVerb, Door<unknown>>();

/** What the leader may answer to a verb. Made when it is first asked for. */
export function answerDoor(verb: ApiVerb): Door<unknown> {
  return getOrMake(doors, verb, () => doorForAnswers(open(verbs[verb].answers)));
}

/** The schema, with any further fields, and any text for a word of a list. */
function open<S extends TSchema>(schema: S): S {
  return JSON.parse(JSON.stringify(schema), (name, value: unknown) => opened(name, value)) as S;
}

function opened(name: string, value: unknown): unknown {
  if (name === 'additionalProperties' && value === false) return undefined;
  const isList = typeof value === 'object' && value !== null && 'enum' in value;
  return isList ? { type: 'string' } : value;
}
