/** The streamed events of OpenAI's and Anthropic's APIs, and a server on the loopback interface that sends them. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

/** Answers each request with the next list of events, and repeats the last. It always ends the response cleanly. */
export async function mockApi(...answers: object[][]) {
  const bodies = [];
  const answer = async (request, response) => {
    const events = answers[bodies.push(await json(request)) - 1] ?? answers.at(-1);
    response.writeHead(200, { 'content-type': 'text/event-stream', connection: 'close' });
    response.end(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(''));
  };
  const server = createServer((request, response) => void answer(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { bodies, settings: { baseURL: `http://127.0.0.1:${server.address().port}/v1`, apiKey: 'none' } };
}

const usage = { input_tokens: 1, output_tokens: 1 };
const quota = { type: 'insufficient_quota', code: 'insufficient_quota', message: 'No credit' };

export const responses = {
  start: [{ type: 'response.created', response: { id: 'resp', created_at: 1, model: 'gpt-5' } }],
  item: (item, ...between) => [
    { type: 'response.output_item.added', output_index: 0, item },
    ...between,
    { type: 'response.output_item.done', output_index: 0, item },
  ],
  text: (delta) =>
    responses.item(
      { type: 'message', id: 'msg' },
      { type: 'response.output_text.delta', item_id: 'msg', output_index: 0, delta },
    ),
  end: [{ type: 'response.completed', response: { usage } }],
  quotaErrors: [
    { type: 'error', sequence_number: 9, error: quota },
    { type: 'response.failed', sequence_number: 9, response: { error: quota } },
  ],
};

export const completions = {
  start: [],
  text: (content) => [{ choices: [{ index: 0, delta: { content } }] }],
  end: [{ choices: [{ index: 0, delta: {}, finish_reason: 'stop' }] }],
  quotaErrors: [{ error: quota }],
};

export const messages = {
  start: [{ type: 'message_start', message: { id: 'msg', model: 'claude', usage } }],
  block: (index, content_block, ...deltas) => [
    { type: 'content_block_start', index, content_block },
    ...deltas.map((delta) => ({ type: 'content_block_delta', index, delta })),
    { type: 'content_block_stop', index },
  ],
  text: (text, index = 0) => messages.block(index, { type: 'text', text: '' }, { type: 'text_delta', text }),
  end: [{ type: 'message_delta', delta: { stop_reason: 'end_turn' }, usage }, { type: 'message_stop' }],
  quotaErrors: [{ type: 'error', error: { type: 'billing_error', message: 'No credit' } }],
};
