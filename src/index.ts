/** The package's main entry point. The others are `conclave/machines` and `conclave/testing`. */
export { ConclaveError, errorKinds, type ErrorCode, type FieldProblem } from './domain/model/errors.ts';
export type { Decision, Entry, Profile, Weighting } from './domain/model/events.ts';
export type { FsyncPolicy } from './domain/health/durability.ts';
export {
  publicDefaults as defaultSettings,
  type GivenPublicSettings as GivenSettings,
  type PublicSettings as Settings,
} from './compat/settings.ts';
export { DoNotRetry, type RunningTask } from './runtime/agent/attempts.ts';
export type { LowerVersionOptions } from './sdk/fleet/lower-version.ts';
export type { AssignedTask } from './runtime/agent/running-task.ts';
export type { Handler, HandlerContext, WorkflowContext, WorkflowHandler } from './sdk/handler.ts';
export {
  agentMachine,
  coordinatorMachine,
  electionMachine,
  memberMachine,
  proposalMachine,
  taskMachine,
} from './sdk/own-machines.ts';
export type { Inspect, InspectedEvent } from './runtime/messaging/inspect-option.ts';
export type { Log } from './runtime/messaging/log.ts';
export type {
  AgentView,
  AttemptView,
  OutcomeView,
  ProposalView,
  StatusView,
  TaskView,
} from './wire/views.ts';
export type { LimitSpec } from './domain/limits/decide-limits.ts';
export type { LimitView } from './wire/limits.ts';
export type { ExplanationView } from './wire/explanation.ts';
export type { TermView } from './wire/history.ts';
export type { JudgedProposal, ReasonedDecision, VoteHandler } from './runtime/agent/ballots.ts';
export { Agent, type AgentChanges } from './sdk/agent.ts';
export type { LeaderContext, WhileLeading } from './sdk/while-leading.ts';
export { joinFleet } from './sdk/join.ts';
export {
  startPrivateServer,
  type PrivateServer,
  type PrivateServerOptions,
} from './nats/server/private-server.ts';
export { connectFleet } from './sdk/connect.ts';
export { replayLedger, type Replayed, type ReplayOptions } from './sdk/replay.ts';
export { verifyLedger, type VerifyOptions } from './sdk/verify.ts';
export type { HistoryReport, TermRecord } from './domain/checks/history.ts';
export { Fleet } from './sdk/fleet.ts';
export type { Tick } from './domain/schedules/schedule.ts';
export type { ScheduleFilter, ScheduleSpec } from './sdk/fleet/schedules.ts';
export type { StatechartFilter } from './sdk/fleet/statecharts.ts';
export type { StatechartView } from './wire/statecharts.ts';
export type { ScheduleView } from './wire/schedules.ts';
export type { AgentFilter, CallOptions, ElectionReport, OrderOptions } from './sdk/calls.ts';
export type { FailureFilter, TypeFilter } from './sdk/fleet/failures.ts';
export type { FailureGroup, FailuresView } from './wire/failures.ts';
export type { TypesView, TypeView } from './wire/task-types.ts';
export type { FleetMetrics } from './sdk/metrics.ts';
export type {
  BallotInput,
  PeopleInput,
  ProposalFilter,
  ProposalInput,
  ProposalPage,
  ProposalResult,
} from './sdk/proposal.ts';
export type {
  GapPiece,
  LogPiece,
  OutputOptions,
  OutputPiece,
  RestartPiece,
  ValuePiece,
} from './runtime/output/pieces.ts';
export type { BulkOptions, BulkResult, TaskSelection } from './sdk/bulk.ts';
export type {
  CancelOptions,
  CompletedTask,
  Receipt,
  ResultOptions,
  RetryOptions,
  SendOptions,
  TaskApproval,
  TaskFilter,
  TaskHandle,
  TaskInput,
  TaskOptions,
  TaskOutcome,
  TaskPage,
  UnfinishedTask,
} from './sdk/task.ts';
export {
  defineTask,
  type TaskHandler,
  type TaskType,
  type TaskTypeOptions,
  type TypedTask,
} from './sdk/task-type.ts';
export type { NamedHandle, NamedSendOptions, Workflow, WorkflowOptions } from './sdk/named.ts';
export type { StandardSchema } from './sdk/standard-schema.ts';
export type { EventKind, EventPattern } from './wire/event-kinds.ts';
export type { EventPlace } from './sdk/events.ts';
export type { PageFilter } from './sdk/page.ts';
export type { ConnectOptions, JoinOptions } from './sdk/options.ts';
export type { OpenTelemetryApi } from './sdk/tracing.ts';
export { VERSION } from './sdk/version.ts';
export { startHttpServer } from './http/start.ts';
export type { HttpOptions, HttpServer } from './http/options.ts';
export type { Scope, TokenEntry } from './http/access/tokens.ts';
export type { TaskChoice } from './domain/tasks/filters.ts';
export type { TaskOptionValues } from './domain/tasks/options.ts';
export { RetryLater, type RetryLaterOptions } from './runtime/agent/retry-later.ts';
export { ChildFailed } from './sdk/steps/child-failed.ts';
export { Cancelled } from './sdk/steps/cancelled.ts';
export type { Continuation } from './sdk/steps/continuation.ts';
export type {
  AskResult,
  ChildOutcome,
  NamedRecipient,
  ReceiveOptions,
  StepFunctions,
  StepInfo,
  StepOptions,
  TryInfo,
  WaitOptions,
  WorkflowFunctions,
} from './sdk/steps/steps.ts';
export type { Stored } from './sdk/steps/stored.ts';
export type { AskBallot } from './wire/messages/durable.ts';
