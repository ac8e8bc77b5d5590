/** The entry point `conclave/ai`: the AI SDK's own functions and agents, with each model call and tool call as a step. */
export { chatSession, type ChatOptions, type ChatSession, type Conversation } from './chat.ts';
export type { ChatRequest } from './question.ts';
export { recentTurns } from './recent-turns.ts';
export { durable } from './durable.ts';
export { messagesOf } from './messages-of.ts';
export { permits } from './model-call.ts';
export { stepOf, type ToolStep } from './tool-call.ts';
export type { Approval, ApprovalRequest, DurableOptions, ModelLimit, ToolOptions } from './options.ts';
