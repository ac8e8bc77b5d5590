/** Schemas of a request for the history of a statechart's instance. It goes to `api.workflow`. */
import { callStepStatuses, moveKinds } from '../../domain/workflows/workflows-model.ts';
import { Type, type Static } from '../validation/schema.ts';
import {
  Closed,
  Count,
  Described,
  described,
  ErrorViewSchema,
  Flag,
  Nullable,
  PreviewSchema,
  Text,
  Texts,
  Time,
  words,
  type Shown,
} from '../views/views.ts';
import { Id, order, page, preview, TypeName } from './fields.ts';
import { IndexValueSchema } from './task-index.ts';
import { Label } from './workflows.ts';

export const HISTORY_PAGE_DEFAULT = 100;

/** It has either `id`, or `type` and `name`. */
export const InstanceHistoryQuerySchema = Closed({
  id: Type.Optional(Id),
  type: Type.Optional(TypeName),
  name: Type.Optional(Label),
  history: Type.Literal(true),
  transitions: Type.Optional(Type.Boolean()),
  order,
  limit: page.limit,
  cursor: page.cursor,
  preview,
});
export type InstanceHistoryQuery = Omit<Static<typeof InstanceHistoryQuerySchema>, 'history'>;

const CallStepSchema = Closed({
  name: Text('name of the step or wait, cut to 60 characters'),
  status: words(callStepStatuses, '`unfinished`: it was withdrawn, or still open when the call ended'),
  tookMs: Nullable(Type.Number(), 'how long it took; null if unknown'),
});

export const HistoryEntrySchema = Closed({
  number: Count('counts from 1 within the instance'),
  call: Type.Optional(Count("only of an actor's call: its number, as `retry` takes it")),
  at: Time('when the event was stored, or the timer was due'),
  kind: words(moveKinds, '`actor`: the end of an actor, or an event or snapshot from one'),
  type: Text('type of the event, or the label of a timer'),
  data: Type.Unknown(
    described(
      "the event, the instance's input or the actor's result; null if there is none, or if `preview` replaces it",
    ),
  ),
  preview: Type.Optional(PreviewSchema),
  error: Type.Optional(ErrorViewSchema),
  from: Texts('leaf states before it, as dotted paths'),
  to: Texts('leaf states after it'),
  changed: Type.Optional(
    Type.Record(
      Type.String(),
      IndexValueSchema,
      described('the indexed fields that it changed, with their new values'),
    ),
  ),
  isIgnored: Flag('no transition took it'),
  isRefused: Type.Optional(Flag('present if the event was invalid, and so never reached the machine')),
  sender: Type.Optional(Text("only of an actor's call: id of the other task that sent it")),
  caller: Type.Optional(Type.Unknown(described("the call's `as`, if its actor has `keepCaller`"))),
  steps: Type.Optional(Type.Array(CallStepSchema, described("the call's steps, without their results"))),
  hasMoreSteps: Type.Optional(Flag('present if some of its steps were not kept')),
});
/** One event that an instance has taken. */
export type HistoryEntry = Shown<typeof HistoryEntrySchema>;

export const InstanceHistorySchema = Described('a page of the events that an instance has taken', {
  id: Text("id of the instance's task"),
  isActor: Type.Optional(Flag('present if it is an actor, whose events are calls')),
  total: Count('number of entries that were ever recorded'),
  first: Count(
    'number of the oldest retained entry, or `total` + 1 if there is none; with `transitions`, older entries may be retained',
  ),
  visited: Texts('leaf states that it was ever in, as dotted paths'),
  entries: Type.Array(HistoryEntrySchema, described('the page')),
  next: Nullable(Type.String(), 'pass as `cursor` for the next page; null on the last page'),
});
/** A page of the events that an instance has taken. */
export type InstanceHistory = Shown<typeof InstanceHistorySchema>;
