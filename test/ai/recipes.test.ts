/** Runs the recipes of docs/guides/ai-frameworks.md as they are printed, with the real frameworks and a scripted model. */
import { execa } from 'execa';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../support/docs.ts';
import { withServer } from '../support/nats-server.ts';
import { folderWith } from './support/packages.ts';

const server = withServer();
const guide = readFileSync(join(root, 'docs/guides/ai-frameworks.md'), 'utf8');

const shop = `
export const effects = [];
const shop = { refund: (order) => (effects.push('refund ' + order), 'receipt ' + order) };`;

/** Each model asks for two refunds, one after the other and with the same id where the framework allows it, and then repeats the first result. */
const recipes = [
  {
    name: 'openai',
    packages: ['@openai/agents@0.20.0', 'zod@4'],
    model: `
const model = {
  async getResponse({ input }) {
    effects.push('model');
    const results = [input].flat().filter(({ type }) => type === 'function_call_result');
    const order = String(results.length + 1);
    const item = results.length < 2
      ? { type: 'function_call', callId: order, name: 'refund', arguments: JSON.stringify({ order }) }
      : { type: 'message', role: 'assistant', status: 'completed', content: [{ type: 'output_text', text: results[0].output.text }] };
    return { usage: new Usage({ inputTokens: 1 }), output: [item] };
  },
};`,
  },
  {
    name: 'langgraph',
    packages: ['@langchain/langgraph@1.8.3', '@langchain/core@1.5.7', 'zod@4'],
    model: `
import { AIMessage } from '@langchain/core/messages';
const model = {
  async invoke(messages) {
    effects.push('model');
    const results = messages.filter((each) => each instanceof ToolMessage);
    const call = { id: 'call', name: 'refund', args: { order: String(results.length + 1) } };
    return new AIMessage(results.length < 2 ? { content: '', tool_calls: [call] } : results[0].content);
  },
};`,
  },
];

test.for(recipes)(
  'the recipe for $name repeats nothing on three agents',

  async ({ name, packages, model }, { skip, signal }) => {
    const [, framework, version] = /^(.+)@(.+)$/.exec(packages[0]);
    const [, code] = /```js\n(.*?)```/s.exec(guide.split(`with \`${framework}\` ${version}.`)[1]);
    const file = join((await folderWith(...packages)) ?? skip(), 'recipe.js');
    writeFileSync(file, code + shop + model);
    const script = join(import.meta.dirname, 'support/run-recipe.mjs');
    const { stdout } = await execa(process.execPath, [script, server().url, name, file], {
      cancelSignal: signal,
      extendEnv: false,
    });
    expect(JSON.parse(stdout)).toEqual({
      result: 'receipt 1',
      effects: ['model', 'refund 1', 'model', 'model'],
    });
  },
);
