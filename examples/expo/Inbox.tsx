import type { ChatMessage, Chats, Timeline } from "@rookery/client/chats";
import { useEffect, useState, useSyncExternalStore } from "react";
import { Button, FlatList, Text, TextInput } from "react-native";
import { showError, styles, useIsActive } from "./ui";

export function Inbox({ chats }: { chats: Chats }) {
  const list = useSyncExternalStore(chats.list.subscribe, chats.list.getSnapshot);
  const [open, setOpen] = useState<{ id: string; timeline: Timeline }>();

  // A mistyped name makes `timeline` throw.
  const openChat = async (id: string) => setOpen({ id, timeline: chats.timeline(id) });

  if (open) {
    return (
      <>
        <Button title="Back" onPress={() => setOpen(undefined)} />
        <Chat timeline={open.timeline} request={list.find(({ id }) => id === open.id)?.request} />
      </>
    );
  }
  return (
    <>
      <Entry placeholder="Write to" autoCapitalize="none" onSubmit={(id) => openChat(id.trim())} />
      <FlatList
        data={list}
        renderItem={({ item: { id, group, unread, last } }) => (
          <Text style={styles.row} role="button" numberOfLines={1} onPress={() => void openChat(id)}>
            {group?.name ?? id} {unread > 0 && `(${unread}) `}{last?.text}
          </Text>
        )}
      />
    </>
  );
}

function Chat({ timeline, request }: { timeline: Timeline; request?: boolean }) {
  const { messages, hasOlder } = useSyncExternalStore(timeline.subscribe, timeline.getSnapshot);
  const isActive = useIsActive();
  useEffect(() => {
    if (isActive) timeline.markRead().catch(showError);
  }, [timeline, messages, isActive]);

  return (
    <>
      <FlatList
        inverted
        data={[...messages].reverse()}
        renderItem={({ item }) => <Message message={item} />}
        onEndReached={() => hasOlder && timeline.loadOlder().catch(showError)}
      />
      {request && <Button title="Accept" onPress={() => void timeline.accept().catch(showError)} />}
      <Entry placeholder="Message" onSubmit={(text) => timeline.send(text)} />
    </>
  );
}

function Message({ message: { from, text, content, tick } }: { message: ChatMessage }) {
  // This device has no keys, so what other devices encrypt arrives as `raw`.
  const shown = text || `[${content.type === "raw" ? content.kind.toLowerCase() : content.type}]`;
  return <Text style={styles.row}>{from}: {shown} <Text style={styles.small}>{tick}</Text></Text>;
}

/** A line of input. It gets its text back if `onSubmit` fails. */
function Entry({ onSubmit, ...props }: { placeholder: string; autoCapitalize?: "none"; onSubmit: (text: string) => Promise<unknown> }) {
  const [text, setText] = useState("");
  function submit() {
    if (!text.trim()) return;
    setText("");
    onSubmit(text).catch((error: unknown) => {
      setText(text);
      showError(error);
    });
  }
  return <TextInput {...props} style={styles.row} value={text} onChangeText={setText} onSubmitEditing={submit} submitBehavior="submit" />;
}
