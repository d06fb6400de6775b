/** The messages of a room, and a field to write and attach. */
import type { FileInfo, Message } from "@rookery/sdk";
import { fileAt } from "@rookery/sdk/native";
import { useBlocks, useMessages, useRookery, useSend } from "@rookery/sdk/react";
import { getDocumentAsync } from "expo-document-picker";
import { useEffect, useState, type ReactElement } from "react";
import { AppState, Button, FlatList, Image, KeyboardAvoidingView, Linking, Pressable, Text, TextInput, View } from "react-native";
import { styles } from "./styles";

export function Room({ room }: { room: string }): ReactElement {
    const { messages, isLive, loadOlder, markRead } = useMessages(room);
    useEffect(() => {
        // Messages that arrive in the background are not read yet.
        if (AppState.currentState === "active") markRead();
        const subscription = AppState.addEventListener("change", (state) => state === "active" && markRead());
        return () => subscription.remove();
    }, [messages, markRead]);
    return (
        <KeyboardAvoidingView behavior="padding" style={styles.fill}>
            <FlatList
                inverted
                data={[...messages].reverse()}
                keyExtractor={({ key }) => key}
                extraData={isLive}
                onEndReached={loadOlder}
                renderItem={({ item }) => <Row room={room} message={item} isLive={isLive} />}
            />
            <Composer room={room} />
        </KeyboardAvoidingView>
    );
}

function Row({ room, message, isLive }: { room: string; message: Message; isLive: boolean }): ReactElement {
    const rookery = useRookery();
    const { from, text, masked, files, seq, state, local, unsaved } = message;
    const hasFailed = state === "failed" || state === "unknown";
    const { block } = useBlocks();
    const [problem, setProblem] = useState("");
    return (
        <View style={styles.row}>
            <Text style={styles.name}>{from.name}</Text>
            <Text>{masked ? "This message was deleted." : text}</Text>
            {files.map((file) => (
                <Attachment key={file.id} room={room} seq={seq} file={file} isLive={isLive} />
            ))}
            {state !== "stored" && !hasFailed && <Text style={styles.note}>{unsaved ? "Sending. Keep the app open." : "Sending"}</Text>}
            {hasFailed && local && <Button title="Not sent. Try again" onPress={() => rookery.retry(local)} />}
            {hasFailed && local && <Button title="Discard" onPress={() => rookery.discard(local)} />}
            {from.id !== rookery.me && !message.system && (
                <Text
                    role="button"
                    style={styles.note}
                    onPress={() => void block(from.id).catch((error: Error) => setProblem(error.message))}
                >
                    Block
                </Text>
            )}
            {!!problem && (
                <Text role="alert" style={styles.banner}>
                    {problem}
                </Text>
            )}
        </View>
    );
}

function Attachment({ room, seq, file, isLive }: { room: string; seq: number | null; file: FileInfo; isLive: boolean }): ReactElement {
    const rookery = useRookery();
    const [thumbnail, setThumbnail] = useState<string | undefined>();
    // Links expire, so each use asks again. Without a network, only the name is shown.
    const link = async () => (seq ? rookery.files.link({ room, seq, file: file.id }).catch(() => null) : null);
    useEffect(() => {
        if (isLive && !thumbnail) void link().then((found) => setThumbnail(found?.thumbnail_url));
    }, [seq, isLive]);
    return (
        <Pressable role="link" disabled={!isLive} onPress={() => void link().then((found) => found && Linking.openURL(found.url))}>
            {thumbnail && <Image source={{ uri: thumbnail }} accessibilityLabel={file.name} resizeMode="contain" style={styles.picture} />}
            <Text style={styles.note}>{file.name}</Text>
        </Pressable>
    );
}

function Composer({ room }: { room: string }): ReactElement {
    const rookery = useRookery();
    const { canSend, send, typing } = useSend(room);
    const [text, setText] = useState("");
    const [problem, setProblem] = useState("");

    function submit(): void {
        if (!canSend || !text.trim()) return;
        send(text);
        setText("");
    }

    async function attach(): Promise<void> {
        setProblem("");
        const { assets } = await getDocumentAsync({ multiple: true });
        if (assets) rookery.files.send(room, await Promise.all(assets.map(fileAt)));
    }

    return (
        <View>
            {!!problem && (
                <Text role="alert" style={styles.banner}>
                    {problem}
                </Text>
            )}
            <View style={styles.composer}>
                <Button
                    title="Attach"
                    disabled={!canSend}
                    onPress={() => void attach().catch((error: Error) => setProblem(error.message))}
                />
                <TextInput
                    aria-label="Message"
                    style={styles.field}
                    value={text}
                    onChangeText={setText}
                    onKeyPress={typing}
                    onSubmitEditing={submit}
                />
                <Button title="Send" disabled={!canSend} onPress={submit} />
            </View>
        </View>
    );
}
