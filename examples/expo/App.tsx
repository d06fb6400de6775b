/** Starts the client, and shows the list of rooms or one of them. */
import { RookeryProvider, useBlocks, useConnection, useMe, useRooms } from "@rookery/sdk/react";
import { useEffect, useState, type ReactElement } from "react";
import { Button, FlatList, Pressable, Text } from "react-native";
import { SafeAreaProvider, SafeAreaView } from "react-native-safe-area-context";
import { rookery } from "./client";
import { Room } from "./Room";
import { styles } from "./styles";

export function App(): ReactElement {
    const [problem, setProblem] = useState("");
    useEffect(() => {
        // The screens don't wait for this: they show what is stored until the server responds.
        rookery.start().catch((error: Error) => setProblem(error.message));
        return () => rookery.close();
    }, []);
    return (
        <SafeAreaProvider>
            <SafeAreaView style={styles.fill}>
                <RookeryProvider rookery={rookery}>
                    <Status problem={problem} />
                    <Screens />
                </RookeryProvider>
            </SafeAreaView>
        </SafeAreaProvider>
    );
}

function Status({ problem }: { problem: string }): ReactElement | null {
    const { state } = useConnection();
    return state === "ready" ? null : (
        <Text role="status" style={styles.banner}>
            {problem || "Connecting…"}
        </Text>
    );
}

function Screens(): ReactElement {
    const [room, setRoom] = useState<string | null>(null);
    const [rooms, me] = [useRooms(), useMe()];
    if (room && rooms.some(({ id }) => id === room)) {
        return (
            <>
                <Button title="All conversations" onPress={() => setRoom(null)} />
                <Room key={me?.id} room={room} />
            </>
        );
    }
    return (
        <FlatList
            data={rooms}
            keyExtractor={({ id }) => id}
            ListFooterComponent={BlockedUsers}
            renderItem={({ item }) => (
                <Pressable role="button" style={styles.row} onPress={() => setRoom(item.id)}>
                    <Text style={styles.name}>{item.name}</Text>
                    {item.unread > 0 && <Text style={styles.note}>{item.unread} unread</Text>}
                </Pressable>
            )}
        />
    );
}

function BlockedUsers(): ReactElement {
    const { blocked, unblock } = useBlocks();
    const [problem, setProblem] = useState("");
    return (
        <>
            {blocked.map(({ id, display_name }) => (
                <Button
                    key={id}
                    title={`Unblock ${display_name}`}
                    onPress={() => void unblock(id).catch((error: Error) => setProblem(error.message))}
                />
            ))}
            {!!problem && (
                <Text role="alert" style={styles.banner}>
                    {problem}
                </Text>
            )}
        </>
    );
}
