/** The JSON Schema of every message, by the name that `conclave schema` uses. The fleet validates with the same schemas. */
import { BallotReplySchema, JoinReplySchema, ProblemSchema, ReportReplySchema } from './messages/answers.ts';
import { ChartsSchema, StepSchema } from './views/protocol-charts.ts';
import { AwakeSchema, ElectionMessageSchema } from './messages/elections.ts';
import { AgentBallotSchema, BallotListSchema } from './messages/votes.ts';
import { EventMessageSchema, WatchSchema } from './messages/events.ts';
import { HeartbeatSchema, DirectivesSchema } from './messages/heartbeats.ts';
import { InboxReplySchema, InboxSchema, ReportSchema } from './messages/work.ts';
import { FetchReplySchema, FetchSchema } from './messages/workflows.ts';
import { JoinSchema } from './messages/members.ts';
import { Type, type TSchema } from './validation/schema.ts';
import { apiSubjects, schemasOn } from './operations.ts';
import { BacklogReplySchema, BacklogSchema, OutputSchema } from './messages/output.ts';

/** By message name. The reply to `x` is `x.reply`. */
export const messageSchemas: ReadonlyMap<string, TSchema> = new Map<string, TSchema>([
  ['heartbeat', HeartbeatSchema],
  ['join', JoinSchema],
  ['join.reply', JoinReplySchema],
  ['report', ReportSchema],
  ['report.reply', ReportReplySchema],
  ['fetch', FetchSchema],
  ['fetch.reply', FetchReplySchema],
  ['ballot', AgentBallotSchema],
  ['ballot.reply', BallotReplySchema],
  ['ballots', BallotListSchema],
  ['ballots.reply', BallotReplySchema],
  ['inbox', InboxSchema],
  ['inbox.reply', InboxReplySchema],
  ['output', OutputSchema],
  ['backlog', BacklogSchema],
  ['backlog.reply', BacklogReplySchema],
  ['orders', DirectivesSchema],
  ['election', ElectionMessageSchema],
  ['awake', AwakeSchema],
  ['event', EventMessageSchema],
  ['inspect', WatchSchema],
  ['inspect.step', StepSchema],
  ['charts.reply', ChartsSchema],
  ['error', ProblemSchema],
  ...apiSubjects.flatMap((subject): [string, TSchema][] => {
    const { asks, answers } = schemasOn(subject);
    return [
      [subject, anyOf(asks)],
      [`${subject}.reply`, anyOf(answers)],
    ];
  }),
]);

/** A union of unions is printed as one list. */
function anyOf(schemas: readonly TSchema[]): TSchema {
  const [first, second] = schemas;
  if (first !== undefined && second === undefined) return first;
  return Type.Union(schemas.flatMap((each) => (isUnion(each) ? each.anyOf : [each])));
}

function isUnion(schema: TSchema): schema is TSchema & { readonly anyOf: TSchema[] } {
  return 'anyOf' in schema;
}
