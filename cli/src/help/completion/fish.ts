import type { CommandTree, KnownCommand, KnownOption, ValueCompletion } from './command-tree.ts';
import { wordsAt } from './lookup-functions.ts';

/** Supports fish 3 and later. */
export function fishCompletion({ commands }: CommandTree): string {
  const [program, ...subcommands] = commands;
  const globalOptions = program?.options ?? [];
  const rows = [
    ...globalOptions.map((option) => optionRow(option, undefined)),
    ...subcommands.flatMap((command) =>
      command.options.filter((one) => !isHelp(one)).map((option) => optionRow(option, command)),
    ),
    ...commands.flatMap(wordRows),
    ...subcommands.filter(({ runsCommand }) => runsCommand).map(commandRow),
  ];
  return `# fish completion for lockstep: lockstep completion fish > ~/.config/fish/completions/lockstep.fish
function __lockstep_place
    set -l at
    set -l skip 0
    set -l tokens (commandline -opc)
    set -e tokens[1]
    for word in $tokens
        if test $skip = 1
            set skip 0
            continue
        end
        switch $word
            case --
                echo "$at --"
                return
            case '-*'
                switch "$at:$word"
                    case ${valuePatterns(commands).join(' ')}
                        set skip 1
                end
            case '*'
                set -l next (string trim -- "$at $word")
                if contains -- $next ${subcommands.map(({ path }) => quoted(path.join(' '))).join(' ')}
                    set at $next
                end
        end
    end
    echo $at
end
function __lockstep_at
    set -l at (__lockstep_place)
    test "$at" = "$argv[1]"
end
complete -c lockstep -f
${rows.join('\n')}
`;
}

function valuePatterns([program, ...subcommands]: readonly KnownCommand[]): string[] {
  const taking = (command: KnownCommand | undefined) =>
    (command?.options ?? []).filter(({ values }) => values !== undefined);
  const own = subcommands.flatMap((command) =>
    taking(command).flatMap(({ flags }) =>
      flags.map((flag) => `${command.path.join(' ')}:${flag}`),
    ),
  );
  const everywhere = taking(program).flatMap(({ flags }) => flags.map((flag) => `*:${flag}`));
  return [...own, ...everywhere].map(quoted);
}

function isHelp({ flags }: KnownOption): boolean {
  return flags.includes('--help');
}

function optionRow(
  { flags, description, values }: KnownOption,
  command: KnownCommand | undefined,
): string {
  const names = flags.map((flag) =>
    flag.startsWith('--') ? `-l ${flag.slice(2)}` : `-s ${flag.slice(1)}`,
  );
  return [
    'complete -c lockstep',
    ...(command === undefined ? [] : [`-n ${conditionFor(command)}`]),
    ...names,
    ...(values === undefined ? [] : [valueOption(values)]),
    `-d ${quoted(description)}`,
  ].join(' ');
}

function valueOption(values: ValueCompletion): string {
  switch (values.kind) {
    case 'choices':
      return `-x -a ${quoted(values.choices.join(' '))}`;
    case 'files':
      return '-r -F';
    case 'directories':
      return "-x -a '(__fish_complete_directories)'";
    case 'any':
      return '-x';
  }
}

function wordRows(command: KnownCommand): string[] {
  return wordsAt(command).map((word) => {
    const description = command.subcommands.find(({ name }) => name === word)?.description;
    const shown = description === undefined ? '' : ` -d ${quoted(description)}`;
    return `complete -c lockstep -n ${conditionFor(command)} -a ${quoted(word)}${shown}`;
  });
}

function commandRow(command: KnownCommand): string {
  const afterDashes = quoted(`__lockstep_at ${doubleQuoted(`${command.path.join(' ')} --`)}`);
  return `complete -c lockstep -n ${afterDashes} -a '(__fish_complete_command)' -F`;
}

function conditionFor({ path }: KnownCommand): string {
  return quoted(`__lockstep_at ${doubleQuoted(path.join(' '))}`);
}

function doubleQuoted(text: string): string {
  return `"${text}"`;
}

/** Quotes a string for fish, where only backslashes and single quotes need escaping. */
function quoted(text: string): string {
  return `'${text.replaceAll('\\', '\\\\').replaceAll("'", "\\'")}'`;
}
