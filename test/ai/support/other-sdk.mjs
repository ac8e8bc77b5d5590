/** Makes `conclave/ai` import the version of the AI SDK that `AI_PACKAGE` names. */
import { registerHooks } from 'node:module';

registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier === 'ai' ? process.env.AI_PACKAGE : specifier, context),
});
