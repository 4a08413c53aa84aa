import type { Notification } from './notification.ts';

/** The maximum length of a Discord message. */
const discordCharactersMax = 2_000;

/**
 * Returns the JSON body for a webhook, adapted to the chat service that the URL's path identifies,
 * even behind a proxy. Google Chat gets only the text, because it rejects the extra fields that
 * Slack, Discord and Teams ignore.
 */
export function webhookBody({ pathname }: URL, message: Notification): object {
  const { text } = message;
  if (/^\/services\/T\w+\/B\w+\//.test(pathname)) return { ...message, text: slackText(text) };
  if (/^\/api\/(v\d+\/)?webhooks\/\d+\//.test(pathname)) {
    const content = markdownText(text).slice(0, discordCharactersMax);
    return { ...message, content, allowed_mentions: { parse: [] } };
  }
  if (/\/workflows\/\w+\/triggers\//.test(pathname)) {
    return {
      ...message,
      type: 'message',
      attachments: [teamsCard(markdownText(withoutTags(text)))],
    };
  }
  if (/^\/v1\/spaces\/[^/]+\/messages$/.test(pathname)) return { text: withoutTags(text) };
  return message;
}

/** Escapes the characters that begin links and mentions. */
function slackText(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}

/**
 * Replaces angle brackets with lookalikes. They mark mentions and links in Google Chat and Teams,
 * and can't be escaped there.
 */
function withoutTags(text: string): string {
  return text.replaceAll('<', '‹').replaceAll('>', '›');
}

/** Escapes Markdown link syntax, which could disguise a URL. */
function markdownText(text: string): string {
  return text.replace(/[\\[\]]/g, '\\$&');
}

function teamsCard(text: string): object {
  return {
    contentType: 'application/vnd.microsoft.card.adaptive',
    content: {
      $schema: 'http://adaptivecards.io/schemas/adaptive-card.json',
      type: 'AdaptiveCard',
      version: '1.4',
      body: [{ type: 'TextBlock', text, wrap: true }],
    },
  };
}
