import { useEffect, useState, useSyncExternalStore } from "react";
import { ActivityIndicator, Button, KeyboardAvoidingView, Text, TextInput } from "react-native";
import { SafeAreaProvider, SafeAreaView } from "react-native-safe-area-context";
import { Inbox } from "./Inbox";
import { logIn, logOut, resume, type Session } from "./session";
import { showError, styles } from "./ui";

type Screen = { name: "loading" } | { name: "login" } | { name: "chats"; session: Session } | { name: "failed"; error: unknown };

/** The store decides, so the form never shows while it has a device. */
function firstScreen(): Promise<Screen> {
  return resume().then(
    (session) => (session ? { name: "chats", session } : { name: "login" }),
    (error: unknown) => ({ name: "failed", error }),
  );
}

// The client outlives the component, which Android mounts again when it recreates the app's activity.
let current = firstScreen();

export function App() {
  const [screen, setScreen] = useState<Screen>({ name: "loading" });
  useEffect(() => void current.then(setScreen), []);

  function show(next: Promise<Screen>) {
    current = next;
    setScreen({ name: "loading" });
    void next.then(setScreen);
  }

  function submit(user: string, password: string) {
    const refused = (error: unknown) => {
      showError(error);
      return firstScreen();
    };
    show(logIn(user, password).then((session) => ({ name: "chats", session }), refused));
  }

  return (
    <SafeAreaProvider>
      <SafeAreaView style={styles.fill}>
        <KeyboardAvoidingView style={styles.fill} behavior="padding">
          {screen.name === "loading" && <ActivityIndicator />}
          {screen.name === "failed" && <Text>{String(screen.error)}</Text>}
          {screen.name === "login" && <LoginForm onSubmit={submit} />}
          {screen.name === "chats" && <Account session={screen.session} onLoggedOut={() => show(firstScreen())} />}
        </KeyboardAvoidingView>
      </SafeAreaView>
    </SafeAreaProvider>
  );
}

function LoginForm({ onSubmit }: { onSubmit: (user: string, password: string) => void }) {
  const [user, setUser] = useState("");
  const [password, setPassword] = useState("");
  return (
    <>
      <TextInput style={styles.row} placeholder="User" autoCapitalize="none" value={user} onChangeText={setUser} />
      <TextInput style={styles.row} placeholder="Password" autoCapitalize="none" secureTextEntry value={password} onChangeText={setPassword} />
      <Button title="Log in" onPress={() => onSubmit(user.trim(), password)} />
    </>
  );
}

function Account({ session, onLoggedOut }: { session: Session; onLoggedOut: () => void }) {
  const { client, chats } = session;
  const { status, error } = useSyncExternalStore((changed) => client.on("state", changed), () => client.state);
  return (
    <>
      <Text style={styles.row}>{client.user}: {status}</Text>
      <Button title="Log out" onPress={() => void logOut(session).then(onLoggedOut, showError)} />
      {status === "closed" ? <Text style={styles.row}>{error?.message}</Text> : <Inbox chats={chats} />}
    </>
  );
}
