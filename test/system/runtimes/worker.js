// Runs the scenario on workerd with the options of the client in the body of a request.
import { scenario } from './scenario.js';

export default {
  async fetch(request) {
    return Response.json(await scenario(await request.json()));
  },
};
