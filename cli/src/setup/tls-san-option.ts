import { repeated } from '../framework/index.ts';

export const tlsSanOption = {
  '--tls-san <name>': {
    help: "additional hostname or IP address for the member's certificate, even if the member is already running; can be repeated",
    collect: repeated,
  },
};
